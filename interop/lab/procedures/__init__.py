"""Runs the commands of docs/operate against real nodes.

Each file in `scripts` is a scenario: `disks.txt` is `procedures-disks`. A script has these kinds of line:

    @ disks.md: Replace a disk   Selects a section of a page. Without a heading, it selects the page's introduction.
    $ COMMAND                    Runs a Bash command, which must exit with 0. It can use functions.sh.
    ? COMMAND                    Repeats the command until it succeeds with the expected output, for up to three minutes.
    # TEXT                       A comment.
    any other line               Text that the preceding command must print. `...` matches anything, and white space is ignored.

In a command, `{{WORDS}}` stands for the section's command that ends with these words, or else for the only one that contains them.
The host names, the directory `/data` and the timestamp in the manual's examples are replaced with the values of the run.

Only commands in code blocks are read, and of docs/reference only tiered-storage.md. This test fails if no script runs one of them:

    PYTHONPATH=interop python3 -m unittest lab.procedures.test_script
"""
