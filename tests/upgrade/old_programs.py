"""The programs of earlier releases are built only on request."""
import os
import sys

SKIPPED_EXIT_CODE = 77


def skip_unless_built(program):
    if not os.path.exists(program):
        print(f"SKIPPED: {program} does not exist. Build the target upgrade_programs or upgrade_oldest_programs.")
        sys.exit(SKIPPED_EXIT_CODE)
