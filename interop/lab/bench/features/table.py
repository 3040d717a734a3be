"""The Markdown table of the results, which is printed row by row."""

from __future__ import annotations

from .load import Load, Result

TEXT = "---"
NUMBER = "---:"
COLUMNS = {"Load": TEXT, "Size": NUMBER, "Ottla s": NUMBER, "CPU s": NUMBER, "Peak MB": NUMBER, "Peer or baseline": TEXT, "Peer s": NUMBER,
           "Peer CPU s": NUMBER, "Ratio": NUMBER, "Target": NUMBER}
BEFORE_COLUMNS = {"Before s": NUMBER, "Before CPU s": NUMBER, "Ratio to before": NUMBER}


def head(has_before: bool) -> str:
    columns = COLUMNS | BEFORE_COLUMNS if has_before else COLUMNS
    return f"| {' | '.join(columns)} |\n|{'|'.join(columns.values())}|"


def row(load: Load, count: int, result: Result, is_large: bool) -> str:
    """A ratio that misses its target is bold. Only the large input has targets."""
    target = load.target if is_large else None
    ratio = f"{result.peer.ratio:.2f}"
    memory = f"{result.ours.megabytes:.0f}" if result.ours.megabytes else ""
    cells = [f"`{load.name}`", f"{count:,} {load.unit}", _seconds(result.ours.wall), _seconds(result.ours.cpu), memory, load.peer.name,
             _seconds(result.peer.wall), _seconds(result.peer.cpu), f"**{ratio}**" if target and result.peer.ratio > target else ratio,
             f"{target:g}" if target else ""]
    if result.before:
        cells += [_seconds(result.before.wall), _seconds(result.before.cpu), f"{result.before.ratio:.2f}"]
    return f"| {' | '.join(cells)} |"


def _seconds(value: float) -> str:
    return f"{value:.2f}" if value >= 0.1 else f"{value:.4f}"
