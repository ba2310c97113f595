// Tells a command of this folder where its program is. It answers on descriptor 3, since a preloaded module may print too.
//
// The commands are shell scripts, because `process.execve` of Node.js is experimental. After `exec`, no process
// stands between the caller and the program's signals, terminal, parent and status. Yarn would give a script to Node.js
// unless its name ends in `.bin`. The commands ignore SEAWALL_SERVER and SEAWALL_SIM, which may name the commands themselves.
const { writeSync } = require("node:fs");
const { packagedPath } = require("../programs.js");

try {
  writeSync(3, packagedPath(/** @type {import("../programs.js").Program} */ (process.argv[2])));
} catch (error) {
  console.error(/** @type {Error} */ (error).message);
  process.exitCode = 127;
}
