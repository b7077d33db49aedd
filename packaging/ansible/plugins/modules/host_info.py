#!/usr/bin/python

DOCUMENTATION = """
module: host_info
short_description: Read what the role haagent needs to know about a host
description: This module is private to the role. It changes nothing. Its result contains secrets.
author: The HaAgent authors
options:
  data_dir: {description: The data directory of PostgreSQL., type: path, required: true}
  wal_dir: {description: The directory for WAL. It may be empty., type: str, required: true}
  source_dir: {description: The repository from which the cluster is copied. It may be empty., type: str, required: true}
  revocation_list: {description: The path of the certificate revocation list., type: path, required: true}
  etcd_dir: {description: The data directory of etcd., type: path, required: true}
  state_dir: {description: The directory of the role's own files., type: path, required: true}
  certificates: {description: The paths of PEM files., type: list, elements: path, required: true}
  inputs: {description: The paths of the files that each handler applies., type: dict, required: true}
"""

RETURN = """
host: {description: The state of the host., type: dict, returned: always}
secrets: {description: This host's copy of the generated secrets., type: dict, returned: always}
passwords: {description: The contents of the password files., type: dict, returned: always}
agent_config: {description: The contents of the agent's configuration file., type: str, returned: always}
"""

import base64
import glob
import json
import os
import pwd
import re
import struct

from ansible.module_utils.basic import AnsibleModule

SERVICES = ["etcd", "haagent", "haproxy", "patroni", "pgbouncer"]
PACKAGED_DATA_DIRS = ["/var/lib/postgresql/*/*", "/var/lib/pgsql/*/*", "/var/lib/pgsql/data"]
TCP_LISTEN = "0A"


def read_bytes(*path):
    try:
        with open(os.path.join(*path), "rb") as file:
            return file.read()
    except (FileNotFoundError, NotADirectoryError):
        return b""


def read_text(*path):
    return read_bytes(*path).decode(errors="replace").strip()


def read_json(*path):
    return json.loads(read_text(*path) or "{}")


def read_certificates(path):
    return "\n".join(re.findall("-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----", read_text(path)))


def read_system_id(data_dir):
    control = read_bytes(data_dir, "global/pg_control")
    return str(struct.unpack_from("=Q", control)[0]) if len(control) >= 8 else ""


def find_data_dirs(own_dirs):
    found = {os.path.dirname(path) for pattern in PACKAGED_DATA_DIRS for path in glob.glob(pattern + "/PG_VERSION")}
    found.update(path for path in own_dirs if os.path.isdir(path) and set(os.listdir(path)) - {"lost+found"})
    return sorted(found)


def has_shared_parent(data_dir):
    parent, name = os.path.split(data_dir)
    if not os.path.isdir(parent) or set(os.listdir(parent)) <= {name, "lost+found"}:
        return False
    return all(os.stat(parent).st_uid != user.pw_uid for user in find_postgres_user())


def find_postgres_user():
    try:
        return [pwd.getpwnam("postgres")]
    except KeyError:
        return []


def find_listening_ports():
    rows = [line.split() for table in ("tcp", "tcp6") for line in read_text("/proc/net", table).splitlines()[1:]]
    return sorted({int(row[1].split(":")[1], 16) for row in rows if row[3] == TCP_LISTEN})


def find_active_services(module):
    if not os.path.isdir("/run/systemd/system"):
        return []
    states = module.run_command(["systemctl", "is-active"] + SERVICES)[1].split()
    return [service for service, state in zip(SERVICES, states) if state not in ("inactive", "failed", "unknown")]


def is_newer(paths, stamp):
    return any(os.path.getctime(path) > os.path.getmtime(stamp) for path in paths if os.path.exists(path))


def describe_host(module):
    data_dir, state_dir, inputs = (module.params[name] for name in ("data_dir", "state_dir", "inputs"))
    stamps = {name: os.path.join(state_dir, name + ".applied") for name in inputs}
    applied = [name for name in inputs if os.path.exists(stamps[name])]
    own_dirs = [path for path in (data_dir, module.params["wal_dir"]) if path]
    source_dir = module.params["source_dir"]
    return {
        "record": read_json(state_dir, "host.json"),
        "recovery": {"number": 0, **read_json(state_dir, "recovery.json")},
        "system_id": read_system_id(data_dir),
        "version": read_text(data_dir, "PG_VERSION"),
        "data_dirs": find_data_dirs(own_dirs),
        "in_shared_parent": [path for path in own_dirs if has_shared_parent(path)],
        "is_wal_dir_mounted": os.path.ismount(module.params["wal_dir"]),
        "source_owner": os.stat(source_dir).st_uid if os.path.isdir(source_dir) else 0,
        "revocation_list": base64.b64encode(read_bytes(module.params["revocation_list"])).decode(),
        "has_etcd_data": os.path.isdir(os.path.join(module.params["etcd_dir"], "member/wal")),
        "has_agent": os.path.exists("/usr/bin/haagent"),
        "has_agent_config": os.path.lexists("/etc/haagent/haagent.yml"),
        "uids": {user.pw_name: user.pw_uid for user in pwd.getpwall() + find_postgres_user()},
        "has_watchdog": os.path.exists("/dev/watchdog"),
        "ports": find_listening_ports(),
        "active": find_active_services(module),
        "applied": applied,
        "unapplied": [name for name in inputs if name not in applied or is_newer(inputs[name], stamps[name])],
        "certificates": {path: read_certificates(path) for path in module.params["certificates"]},
        "pooled_databases": re.findall(r"^(\w+) =", read_text("/etc/pgbouncer/leader/databases.ini"), re.MULTILINE),
        "ssh_keys": [read_text(path) for path in sorted(glob.glob("/etc/ssh/ssh_host_*_key.pub"))],
    }


def main():
    module = AnsibleModule(
        argument_spec={
            "data_dir": {"type": "path", "required": True},
            "wal_dir": {"type": "str", "required": True},
            "source_dir": {"type": "str", "required": True},
            "revocation_list": {"type": "path", "required": True},
            "etcd_dir": {"type": "path", "required": True},
            "state_dir": {"type": "path", "required": True},
            "certificates": {"type": "list", "elements": "path", "required": True},
            "inputs": {"type": "dict", "required": True},
        },
        supports_check_mode=True,
    )
    module.exit_json(
        host=describe_host(module),
        secrets=read_json(module.params["state_dir"], "secrets.json"),
        passwords={os.path.basename(path): read_text(path) for path in glob.glob("/etc/haagent/passwords/*")},
        agent_config=read_text("/etc/haagent/haagent.yml"),
    )


if __name__ == "__main__":
    main()
