"""Verifies a file of a release on the controller, before any host unpacks or installs it."""

import hashlib
import shutil
import subprocess
import tempfile
from pathlib import Path

from ansible import constants
from ansible.errors import AnsibleLookupError
from ansible.module_utils.urls import open_url
from ansible.plugins.lookup import LookupBase

DOCUMENTATION = """
name: verified_file
short_description: Return the path of a verified copy of a file
description: The file must match the list C(SHA256SUMS) beside it, whose signature is C(SHA256SUMS.asc).
options:
  _terms:
    description: Paths on the controller, or URLs.
  key:
    description: The path of a public OpenPGP key. If it is empty, a path is returned unverified, and a URL is refused.
"""


class LookupModule(LookupBase):
    def run(self, terms, variables=None, **kwargs):
        return [verify(str(source), str(kwargs["key"])) for source in terms]


def verify(source, key):
    if not key:
        if "://" in source:
            raise AnsibleLookupError("A package from a URL must be verified. Set haagent_signing_key.")
        return source

    # Ansible removes this directory when it exits.
    directory = Path(tempfile.mkdtemp(dir=constants.DEFAULT_LOCAL_TMP))
    name = source.rpartition("/")[2]
    for file in (name, "SHA256SUMS", "SHA256SUMS.asc"):
        fetch(source[: -len(name)] + file, directory / file)

    check_signature(directory / "SHA256SUMS", key)
    checksum = hashlib.sha256((directory / name).read_bytes()).hexdigest()
    if f"{checksum}  {name}" not in (directory / "SHA256SUMS").read_text().splitlines():
        raise AnsibleLookupError(f"{name} differs from its signed checksum. Nothing was changed.")
    return str(directory / name)


def fetch(source, destination):
    try:
        with open_url(source, timeout=60) if "://" in source else open(source, "rb") as stream:
            destination.write_bytes(stream.read())
    except OSError as error:
        raise AnsibleLookupError(f"Could not read {destination.name} at the package's location: {error}") from error


def check_signature(file, key):
    if not shutil.which("gpg"):
        raise AnsibleLookupError("Install gpg on the controller. It verifies the signature of HaAgent's package.")

    home = tempfile.mkdtemp(dir=file.parent)

    def run_gpg(*arguments):
        command = ["gpg", "--batch", "--no-autostart", "--homedir", home, "--status-fd", "1", *arguments]
        return subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)

    imported = run_gpg("--import", key)
    if "[GNUPG:] IMPORT_OK " not in imported.stdout:
        raise AnsibleLookupError(f"{key} is not a public OpenPGP key.\n{imported.stderr}")

    # The exit code alone would accept a key that has expired or has been revoked.
    verified = run_gpg("--verify", f"{file}.asc", file)
    if verified.returncode != 0 or "\n[GNUPG:] GOODSIG " not in verified.stdout:
        raise AnsibleLookupError(f"{file.name} has no valid signature by {key}. Nothing was changed.\n{verified.stderr}")
