"""The rates as a chart."""

from pathlib import Path

import matplotlib
from matplotlib.figure import Figure as Chart

from .loads import Kind
from .results import Results
from .servers import BASELINE

# The palette of Okabe and Ito, which colour-blind readers can tell apart.
COLOURS = ("#0072b2", "#56b4e9", "#e69f00", "#009e73", "#cc79a7", "#d55e00")


def draw(results: Results, path: Path) -> bool:
    """Draws each rate as a share of the baseline's, and says whether there was one to draw."""
    figures = [figure for figure in results.figures(Kind.RATE) if results.spread(figure, BASELINE)]
    servers = results.measured(figures)
    if BASELINE not in servers:
        return False
    servers.remove(BASELINE)
    matplotlib.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "rollcall", "text.parse_math": False})
    chart = Chart(figsize=(8, 1.2 + len(figures) * (0.12 + 0.12 * len(servers))), layout="constrained")
    axes = chart.subplots()
    height = 0.8 / max(len(servers), 1)
    for index, server in enumerate(servers):
        bars = [(line, share) for line, figure in enumerate(figures) if (share := results.ratio(figure, server, BASELINE))]
        axes.barh(
            [line - 0.4 + height * (index + 0.5) for line, _ in bars],
            [share.median for _, share in bars],
            height,
            xerr=[[share.median - share.least for _, share in bars], [share.most - share.median for _, share in bars]],
            error_kw={"linewidth": 0.7},
            color=COLOURS[index % len(COLOURS)],
            label=server,
        )
    axes.axvline(1, color="black", linewidth=0.8, linestyle="--")
    axes.set_yticks(range(len(figures)), [figure.name for figure in figures])
    axes.set_ylim(len(figures) - 0.5, -0.5)
    axes.set_xlabel("rate, as a share of the baseline's (median and range of the rounds)")
    axes.spines[["top", "right"]].set_visible(False)
    chart.legend(loc="outside upper right", ncols=max(len(servers), 1), frameon=False)
    chart.savefig(path, metadata={"Date": None})
    return True
