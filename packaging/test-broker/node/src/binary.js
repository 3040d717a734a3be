// The location of the executable, and the reasons why it may not run.
"use strict";
const fs = require("node:fs");
const path = require("node:path");
const manifest = require("../package.json");
const { TestBrokerError } = require("./error.js");

const OTHER_BINARY = "set OTTLA_BINARY to a binary that was built for this system";

/** Returns the absolute path of the executable. */
function findBinary() {
  if (process.platform === "win32") throw new TestBrokerError("Ottla does not run on Windows. Run the tests in WSL.");
  if (process.env.OTTLA_BINARY) return path.resolve(process.env.OTTLA_BINARY);
  const [built, running] = [`${manifest.os[0]}-${manifest.cpu[0]}`, `${process.platform}-${process.arch}`];
  if (built !== running) {
    throw new TestBrokerError(`This package holds Ottla for ${built}, not for ${running}. Install the file for ${running}, or ${OTHER_BINARY}.`);
  }
  return path.join(__dirname, "..", manifest.bin.ottla);
}

/**
 * Returns the cause and the remedy of an error of `spawn`.
 *
 * @param {string} binary
 * @param {NodeJS.ErrnoException} error
 */
function spawnFailureCause(binary, error) {
  if (error.code !== "ENOENT" && error.code !== "EACCES") return error.message;
  let file;
  try {
    file = fs.statSync(binary);
  } catch (statError) {
    const { code, message } = /** @type {NodeJS.ErrnoException} */ (statError);
    if (code !== "ENOENT") return message;
    return `the file does not exist. ${process.env.OTTLA_BINARY ? "Correct OTTLA_BINARY." : "Install the package's file again."}`;
  }
  if (!file.isFile()) return "it is not a file.";
  if (error.code === "ENOENT") return `its loader is missing, as on Alpine. Use a system with glibc, or ${OTHER_BINARY}.`;
  const executeBit = file.uid === process.getuid?.() ? 0o100 : 0o001;
  if ((file.mode & executeBit) === 0) return "it lacks the execute permission. Restore that with chmod +x.";
  return "its file system forbids programs, as with the mount option noexec. Copy it to another one, and set OTTLA_BINARY to the copy.";
}

/**
 * @param {string} binary
 * @param {NodeJS.ErrnoException} error
 */
function explainSpawnFailure(binary, error) {
  return `Cannot run ${binary}: ${spawnFailureCause(binary, error)}`;
}

/**
 * Returns an explanation if `stderr` is the loader's complaint about a library.
 *
 * @param {string} binary
 * @param {string} stderr
 */
function explainLoaderFailure(binary, stderr) {
  const versions = [...stderr.matchAll(/version `GLIBC_([\d.]+)' not found/g)].map((match) => String(match[1]));
  const needed = versions.sort((a, b) => a.localeCompare(b, "en", { numeric: true })).at(-1);
  if (needed) return `Cannot run ${binary}: it needs glibc ${needed} or later. Use a newer system, or ${OTHER_BINARY}.`;
  const library = /error while loading shared libraries: (.*)/.exec(stderr)?.[1];
  return library && `Cannot run ${binary}: ${library}. Install that library, or ${OTHER_BINARY}.`;
}

module.exports = { explainLoaderFailure, explainSpawnFailure, findBinary };
