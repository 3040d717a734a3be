# shellcheck shell=bash
# Functions for a Linux binary that may be built for another machine. The archive's and the Debian package's scripts source them.
command -v readelf >/dev/null || { echo "readelf is missing: install binutils" >&2; exit 1; }

# Runs a binary, through the command in OTTLA_RUNNER if that is set. The command is split at spaces.
run() {
  local runner
  read -ra runner <<<"${OTTLA_RUNNER-}"
  "${runner[@]}" "$@"
}

# Prints a binary's version, without the commit.
version_of() {
  run "$1" --version | awk 'NR == 1 { print $2 }'
}

# Prints a binary's architecture, in the spelling of `uname -m`.
machine_of() {
  case $(LC_ALL=C readelf --file-header "$1") in
    *Machine:*X86-64*) echo x86_64 ;;
    *Machine:*AArch64*) echo aarch64 ;;
    *) echo "$1 is not a Linux binary for x86-64 or ARM64" >&2; return 1 ;;
  esac
}

# Prints the shared libraries that a binary needs, one on each line.
libraries_of() {
  LC_ALL=C readelf --dynamic --wide "$1" | sed -n 's/.*(NEEDED).*\[\(.*\)\]$/\1/p'
}

# Prints the oldest version of glibc that loads a binary.
glibc_of() {
  LC_ALL=C readelf --version-info --wide "$1" |
    sed -n -e 's/GLIBC_ABI_DT_RELR/GLIBC_2.36/' -e 's/.*Name: GLIBC_\([0-9][0-9.]*\).*/\1/p' | sort --version-sort | tail -n 1
}
