export default { test: { setupFiles: ["./setup.mjs"], testTimeout: 30_000 } };
