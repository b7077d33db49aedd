"""A filter that compares pgBackRest's repositories. It is private to the role."""

import posixpath
import re

DEFAULT_PATH = "/var/lib/pgbackrest"
STORAGE_OPTIONS = ("s3-bucket", "gcs-bucket", "azure-container")


def writes_into(options, source_options):
    """Returns whether a repository of the first options is, or lies in, a repository of the second."""
    return any(
        storage == source_storage and path.startswith(source_path)
        for storage, path in _list_repositories(options)
        for source_storage, source_path in _list_repositories(source_options)
    )


def _list_repositories(options):
    """Yields the storage of each repository, and its path with a final slash."""
    for prefix in set(re.findall(r"\brepo\d+-", " ".join(options))):
        path = posixpath.normpath(options.get(prefix + "path", DEFAULT_PATH))
        yield [options.get(prefix + name) for name in STORAGE_OPTIONS], path.rstrip("/") + "/"


class FilterModule:
    def filters(self):
        return {"writes_into": writes_into}
