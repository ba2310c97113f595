// Where the programs `seawall` and `seawall-sim` are. The package installs on any platform, so this also says why one is missing.
const { existsSync } = require("node:fs");
const path = require("node:path");
const { SeawallError } = require("./errors.js");

/** @typedef {"seawall" | "seawall-sim"} Program */

const VARIABLES = { seawall: "SEAWALL_SERVER", "seawall-sim": "SEAWALL_SIM" };
/**
 * Each platform that has programs, with the loader that they need.
 * @type {Record<string, string | undefined>}
 */
const LOADERS = {
  "linux-x64": "/lib64/ld-linux-x86-64.so.2",
  "linux-arm64": "/lib/ld-linux-aarch64.so.1",
  "darwin-arm64": undefined,
};

/**
 * The program that the user has named in its variable, or else the package's own.
 * @param {Program} name
 * @returns {string}
 */
function programPath(name) {
  return process.env[VARIABLES[name]] || packagedPath(name);
}

/** @param {Program} name */
function packagedPath(name) {
  const platform = `${process.platform}-${process.arch}`;
  const obstacle = whyUnsupported(name, platform);
  if (obstacle) throw new SeawallError(`${name} ${obstacle}`);
  const included = path.join(__dirname, "programs", platform);
  const file = path.join(existsSync(included) ? included : dependencyFolder(name, platform), "bin", name);
  if (!existsSync(file)) throw new SeawallError(`${file} is missing. Install the package again.`);
  return file;
}

/**
 * @param {Program} name
 * @param {string} platform
 */
function whyUnsupported(name, platform) {
  if (process.platform === "win32") return "does not run on Windows. Use WSL, and install the package there.";
  if (process.platform !== "linux" && name === "seawall-sim") return "runs only on Linux. Use its image in a container.";
  if (!(platform in LOADERS)) return `has no build for ${platform}. ${ownBuild(name)}`;
  const loader = LOADERS[platform];
  if (loader && !existsSync(loader)) return `needs glibc, but ${loader} is missing. In place of a system with musl, such as Alpine, use one such as Debian.`;
  return undefined;
}

/**
 * Only a package that the manifest names is ours. One that is installed from a file names none.
 * @param {Program} name
 * @param {string} platform
 */
function dependencyFolder(name, platform) {
  /** @type {{ name: string, optionalDependencies?: Record<string, string> }} */
  const manifest = require("./package.json");
  const dependency = Object.keys(manifest.optionalDependencies ?? {}).find((each) => each.endsWith(platform));
  if (!dependency) {
    throw new SeawallError(`${name} for ${platform} is not in this copy of ${manifest.name}. Install one that was made for ${platform} too. ${ownBuild(name)}`);
  }
  try {
    return path.dirname(require.resolve(`${dependency}/package.json`));
  } catch {
    throw new SeawallError(
      `${name} is in the optional dependency ${dependency}, which is not installed. Install again on this platform, without --omit=optional.`,
    );
  }
}

/** @param {Program} name */
function ownBuild(name) {
  return `The helpers for tests can also use a build of your own: put its path into ${VARIABLES[name]}.`;
}

module.exports = { packagedPath, programPath };
