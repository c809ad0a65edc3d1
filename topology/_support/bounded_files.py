"""Reads an input file, which may be compressed, under a limit on its size."""

import gzip
import io
import zlib

from .input_files import Given, InputFile

_CHUNK = 1 << 22


def read_bounded(file: InputFile, most_bytes: int, most_lines: int | None = None) -> bytes:
    """Returns the content of a file, which is decompressed if its name ends in `.gz`.

    Arguments:
        most_bytes: the limit on the decompressed size.
        most_lines: the limit on the number of lines of a table. If it is given, a line of 8 MiB is refused too.

    Raises:
        ValueError: the file is unreadable or damaged, or exceeds a limit. Reading stops at the limit.
    """
    if isinstance(file, Given):
        return file.content()
    content, lines, excess = io.BytesIO(), 0, ""
    try:
        with gzip.open(file) if file.suffix.lower() == ".gz" else file.open("rb") as opened:
            while not excess and (chunk := opened.read(_CHUNK)):
                content.write(chunk)
                if content.tell() > most_bytes:
                    excess = f"{most_bytes >> 30} GiB" if most_bytes >> 30 else f"{most_bytes >> 20} MiB"
                elif most_lines is not None:
                    lines += (breaks := chunk.count(b"\n") or chunk.count(b"\r"))
                    if lines > most_lines:
                        excess = f"{most_lines:,} lines"
                    elif not breaks and len(chunk) == _CHUNK and b"\0" not in chunk and ".json" not in file.suffixes:
                        excess = f"{_CHUNK >> 20} MiB in one line"
    except (gzip.BadGzipFile, EOFError, zlib.error) as reason:
        raise ValueError(f"{file} is not a whole gzip file, expected one by its name: {reason}") from reason
    except (OSError, ValueError) as reason:  # a name with NUL is a ValueError
        why = getattr(reason, "strerror", None) or reason
        raise ValueError(f"{file} cannot be read, expected a file: {why}") from reason
    if excess:
        raise ValueError(f"{file} holds more than {excess}, expected less; use a part of it")
    return content.getvalue()
