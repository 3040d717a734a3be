"""The parser of `perf report`."""

import unittest

from . import perf


class Report(unittest.TestCase):
    def test_rows_keep_their_order_and_lose_the_compiler_suffixes(self) -> None:
        report = (
            "    31.07%  [k] _copy_to_iter      -      -\n"
            "     9.50%  [.] <ottla_net::Frame as core::ops::Drop>::drop::h0123456789abcdef.llvm.42\n"
            "\n# (Tip: text)\n"
        )
        self.assertEqual(perf.parse(report), [(31.07, True, "_copy_to_iter"), (9.5, False, "<ottla_net::Frame as core::ops::Drop>::drop")])
