"""Repeats loads until a server has its full speed."""

import sys
from collections.abc import Callable
from dataclasses import dataclass
from statistics import geometric_mean

from . import jit
from .loads import Load

MOST_PASSES = 40
MOST_GAIN = 1.05
MOST_COMPILING = 0.1


@dataclass(frozen=True)
class Pass:
    """One run of each load."""

    rate: float
    """The geometric mean of their rates."""
    compiling: float
    """The share of the time in which a JIT compiler had work."""


def has_settled(passes: list[Pass]) -> bool:
    """A steady rate is not enough: on few cores it is also steady while the load starves the compilers."""
    if len(passes) < 2:
        return False
    *earlier, last = passes
    return last.compiling <= MOST_COMPILING and last.rate <= MOST_GAIN * max(each.rate for each in earlier)


def repeat(name: str, pids: list[int], loads: list[Load], rates_of: Callable[[Load], list[float]]) -> bool:
    """False if the server does not settle. The loads take turns, because one can undo what was compiled for another."""
    passes: list[Pass] = []
    with jit.preferred(pids):
        while not has_settled(passes) and len(passes) < MOST_PASSES:
            meter = jit.Meter(pids)
            rates = [rate for load in loads for rate in rates_of(load) if rate]
            last = Pass(geometric_mean(rates) if rates else 0, meter.busy_share())
            passes.append(last)
            print(f"warm-up {len(passes)}: {name}: {last.rate:,.0f} a second, compiling {last.compiling:.0%}", file=sys.stderr)
    return has_settled(passes)
