# shellcheck shell=bash
# The driver of .ci/run and .ci/long. A script declares its steps with `step`, and then calls `run_steps "$@"`.

names=()
declare -A limits commands prerequisites results
summary=()
signals=0

# step NAME MINUTES COMMAND...: declares a step. The command may be a function. `needs=NAME step ...` names an earlier step to run first.
step() {
  names+=("$1")
  limits[$1]=$2
  prerequisites[$1]=${needs:-}
  commands[$1]=$(printf '%q ' "${@:3}")
}

# conda_install NAME PACKAGE...: installs packages of conda-forge in target/tools/NAME, and adds them to the end of the PATH.
conda_install() {
  local home=$PWD/target/tools/$1
  [ -x "$home/bin/$1" ] || micromamba create --yes --quiet --prefix "$home" --channel conda-forge "${@:2}"
  PATH=$PATH:$home/bin
}

# with_shells COMMAND...: runs a command with zsh and fish, against which the tests check the quoting of displayed commands.
with_shells() {
  if ! command -v zsh >/dev/null || ! command -v fish >/dev/null; then
    conda_install fish fish zsh
  fi
  "$@"
}

# Ends the remaining processes of the current step. They get 20 seconds to stop their own servers, or until a second Ctrl-C.
end_processes() {
  if kill -TERM -- "-$group" 2>/dev/null; then
    echo "Stopping the remaining processes of the step"
    for _ in {1..100}; do
      if ((signals > 1)) || ! kill -0 -- "-$group" 2>/dev/null; then break; fi
      sleep 0.2 || true
    done
    kill -KILL -- "-$group" 2>/dev/null || true
  fi
}

# Runs a command line with a limit in minutes. It gets a shell of its own, in which `set -e` applies whatever the caller does.
run_limited() {
  # Job control gives it a process group, and keeps Bash from making it ignore SIGINT.
  set -m
  timeout --kill-after=30s "$1m" bash -euo pipefail -c "$(declare -f); $2" </dev/null &
  group=$!
  set +m
  wait "$group"
}

# Runs a step after its prerequisite, unless it has run already.
run_step() {
  local name=$1 needed=${prerequisites[$1]} status=0 result=passed wall=0 user=0 system=0 TIMEFORMAT='%0R %0U %0S'
  [ -z "${results[$name]:-}" ] || return 0
  [ -z "$needed" ] || run_step "$needed"
  if ((signals > 0)); then
    result="FAILED: not run, after an interrupt"
  elif [ -n "$needed" ] && [ "${results[$needed]}" != passed ]; then
    result="FAILED: not run, since $needed has failed"
  else
    echo "==> $name (limit ${limits[$name]} min)"
    { time run_limited "${limits[$name]}" "${commands[$name]}" 2>&3 3>&- || status=$?; } 3>&2 2>"$clock"
    end_processes
    read -r wall user system < <(tail -n 1 "$clock")
    if ((signals > 0)); then
      result="FAILED: interrupted"
    elif ((status != 0 && wall + 1 >= limits[$name] * 60)); then
      result="FAILED: did not end within ${limits[$name]} min"
    elif ((status != 0)); then
      result="FAILED: exit code $status"
    fi
  fi
  results[$name]=$result
  summary+=("$(printf '%-42s %5d s %5d s CPU  %s' "$name" "$wall" $((user + system)) "$result")")
  ((signals > 0)) || echo "<== ${summary[-1]}"
  [ "$result" = passed ] || failed+=("$name")
}

# Runs the named steps, or all. `fuzz` selects the step of that name, or else all steps named `fuzz-*`.
run_steps() {
  local chosen=() failed=() name word count script=.ci/${0##*/}
  local usage="usage: ${SEED:+[SEED=N] }$script [--list | STEP...]"
  for word; do
    case $word in
      --list) printf '%s\n' "${names[@]}" && exit ;;
      -h | --help) echo "$usage" && exit ;;
      -*) echo "$usage" >&2 && exit 2 ;;
    esac
    count=${#chosen[@]}
    for name in "${names[@]}"; do
      if [[ $name == "$word" || ($name == "$word"-* && -z ${limits[$word]:-}) ]]; then chosen+=("$name"); fi
    done
    if ((${#chosen[@]} == count)); then
      echo "$script has no step '$word'; see .ci/run --list and .ci/long --list" >&2
      exit 2
    fi
  done
  (($# > 0)) || chosen=("${names[@]}")
  clock=$(mktemp)
  trap 'rm -f "$clock"' EXIT
  trap 'signals=$((signals + 1))' HUP INT TERM
  [ -z "${SEED:-}" ] || echo "SEED=$SEED"
  for name in "${chosen[@]}"; do
    run_step "$name"
  done
  printf '%s\n' "" "${summary[@]}" "" "Total: $((SECONDS / 60)) min $((SECONDS % 60)) s"
  echo "steps: $((${#summary[@]} - ${#failed[@]})) passed, ${#failed[@]} failed"
  if ((${#failed[@]} > 0)); then
    echo "Repeat with: ${SEED:+SEED=$SEED }$script ${failed[*]}"
    exit 1
  fi
}
