"""Filters that create certificates and passwords on the controller. They are private to the role."""

import base64
import copy
import datetime
import hashlib
import hmac
import ipaddress
import re
import secrets
import stringprep
import unicodedata

from ansible.errors import AnsibleFilterError
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

CA_LIFETIME = datetime.timedelta(days=10 * 365)
CLOCK_TOLERANCE = datetime.timedelta(days=1)
SCRAM_ITERATIONS = 4096
# Ansible would convert a text that looks like a number.
NUMBER_PREFIX = "serial:"
PEM = serialization.Encoding.PEM


def complete_secrets(copies, names, rotated, ca_key):
    """Returns the newest of the hosts' copies, with a password for each name. Any change increments its serial.

    If there is no generated CA yet, a certificate is created for ca_key, unless that is empty. The key is not stored.
    """
    empty = {"serial": 0, "salt": secrets.token_hex(16), "passwords": {}, "issued": []}
    newest = max(filter(None, copies), key=lambda stored: stored["serial"], default=empty)
    result = copy.deepcopy(newest)
    for name in names:
        if name in rotated or name not in result["passwords"]:
            result["passwords"][name] = secrets.token_hex(20)
    if ca_key and "ca" not in result:
        result["ca"] = _create_ca(_load_key(ca_key))
    if result != newest:
        result["serial"] += 1
    return result


def record_certificates(stored, issued):
    """Returns the secrets with the serial numbers of new certificates, which are given by path for each host."""
    numbers = serial_numbers(pem for by_path in issued for pem in by_path.values())
    return dict(stored, issued=stored["issued"] + numbers, serial=stored["serial"] + 1) if numbers else stored


def serial_numbers(certificates):
    """Returns the serial number of the first certificate of each PEM text that is not empty."""
    return [_format_number(_parse(pem)[0]) for pem in certificates if pem]


def revocation_list(numbers, ca):
    """Returns a certificate revocation list (RFC 5280) with these serial numbers, as DER in Base64."""
    issuer, key = _load_issuer(ca)
    builder = x509.CertificateRevocationListBuilder().issuer_name(issuer.subject)
    builder = builder.last_update(_now() - CLOCK_TOLERANCE).next_update(_expiry(issuer))
    for number in numbers:
        entry = x509.RevokedCertificateBuilder().serial_number(int(number[len(NUMBER_PREFIX) :], 16))
        builder = builder.add_revoked_certificate(entry.revocation_date(_now()).build())
    return base64.b64encode(builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.DER)).decode()


def revoked_numbers(encoded):
    """Returns the sorted serial numbers in a result of revocation_list."""
    return sorted(map(_format_number, x509.load_der_x509_crl(base64.b64decode(encoded))))


def new_key(_):
    return _format_key(ec.generate_private_key(ec.SECP256R1()))


def scram_verifier(password, seed):
    """Returns the value for pg_authid.rolpassword (RFC 5803). It changes only with the password or the seed."""
    prepared = _saslprep(str(password)).encode()
    salt = hmac.digest(seed.encode(), prepared, "sha256")[:16]
    salted = hashlib.pbkdf2_hmac("sha256", prepared, salt, SCRAM_ITERATIONS)
    stored_key = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    server_key = hmac.digest(salted, b"Server Key", "sha256")
    parts = [base64.b64encode(part).decode() for part in (salt, stored_key, server_key)]
    return "SCRAM-SHA-256${}:{}${}:{}".format(SCRAM_ITERATIONS, *parts)


def due_certificates(wanted, installed, ca, revocation_lists, renews_all):
    """Returns those of the wanted certificates that must be issued. The installed ones are given by path."""
    revoked = {number for encoded in revocation_lists if encoded for number in revoked_numbers(encoded)}

    def is_due(entry):
        pem = installed[entry["path"]]
        return _needs_renewal(pem, ca, entry["names"]) or revoked.intersection(serial_numbers([pem]))

    return [entry for entry in wanted if renews_all or is_due(entry)]


def issue_certificates(wanted, ca, days):
    """Returns the contents of each certificate's file by its path."""
    return {entry["path"]: _issue_certificate(ca, entry["common_name"], entry["names"], days) for entry in wanted}


def can_replace_ca(ca, trusted, certificates):
    """Returns whether a host keeps its connections while the hosts change to this CA one after another."""
    bundle = _parse(ca["certificate"])
    in_use = [_parse(pem)[0] for pem in certificates if pem]
    stays_trusted = all(any(_is_issued_by(certificate, other) for other in bundle) for certificate in in_use)
    if not ca["key"]:
        return stays_trusted
    issuer = _load_issuer(ca)[0]
    return stays_trusted and (not trusted or _key_id(issuer) in map(_key_id, _parse(trusted)))


def ca_bundle(pem, with_parents=True):
    """Returns only the certificates of a file, optionally without those that have signed another one of them."""
    bundle = _parse(pem)
    parents = {certificate.issuer for certificate in bundle if certificate.issuer != certificate.subject}
    return _format(certificate for certificate in bundle if with_parents or certificate.subject not in parents)


def _issue_certificate(ca, common_name, names, days):
    """Returns a new certificate for servers and clients, followed by its key, so that one rename replaces both."""
    issuer, issuer_key = _load_issuer(ca)
    key = ec.generate_private_key(ec.SECP256R1())
    usages = [ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH]
    certificate = (
        _begin_certificate(_name(common_name), key, min(_now() + datetime.timedelta(days=int(days)), _expiry(issuer)))
        .issuer_name(issuer.subject)
        .add_extension(x509.AuthorityKeyIdentifier(_key_id(issuer), None, None), critical=False)
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(x509.ExtendedKeyUsage(usages), critical=False)
        .add_extension(x509.SubjectAlternativeName(_alternative_names(names)), critical=False)
        .sign(issuer_key, hashes.SHA256())
    )
    intermediates = [] if issuer.issuer == issuer.subject else [issuer]
    return _format([certificate] + intermediates) + _format_key(key)


def _needs_renewal(pem, ca, names):
    """Returns whether a certificate is missing, has another issuer or other names, or is in its last third.

    Without the key of the CA, any certificate that works must do, so that the CA can still be replaced.
    """
    if not pem:
        return True
    certificate = _parse(pem)[0]
    remaining = _expiry(certificate) - _now()
    age = _now() - _get_time(certificate, "not_valid_before") - CLOCK_TOLERANCE
    present, wanted = set(_extension(certificate, x509.SubjectAlternativeName) or []), set(_alternative_names(names))
    if not ca["key"]:
        return not present >= wanted
    return not _is_issued_by(certificate, _load_issuer(ca)[0]) or present != wanted or age > 2 * remaining


def _create_ca(key):
    name = _name("HaAgent CA " + secrets.token_hex(4))
    usage = x509.KeyUsage(
        digital_signature=False,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        key_cert_sign=True,
        crl_sign=True,
        encipher_only=False,
        decipher_only=False,
    )
    certificate = (
        _begin_certificate(name, key, _now() + CA_LIFETIME)
        .issuer_name(name)
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(usage, critical=True)
        .sign(key, hashes.SHA256())
    )
    return {"certificate": _format([certificate])}


def _begin_certificate(subject, key, expiry):
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(_now() - CLOCK_TOLERANCE)
        .not_valid_after(expiry)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
    )


def _load_key(pem):
    try:
        key = serialization.load_pem_private_key(pem.encode(), password=None)
        key.public_key().public_numbers()  # Other kinds of keys lack this method.
        return key
    except (AttributeError, TypeError, ValueError):
        raise AnsibleFilterError(
            "haagent_ca_key must name a PEM file with an RSA or EC key and no passphrase. Use ansible-vault instead."
        ) from None


def _load_issuer(ca):
    key = _load_key(ca["key"])
    numbers = key.public_key().public_numbers()
    bundle = _parse(ca["certificate"])
    matches = [certificate for certificate in bundle if certificate.public_key().public_numbers() == numbers]
    if not matches:
        raise AnsibleFilterError(
            "The key of the CA does not belong to its certificate. Check haagent_ca_key and haagent_ca_certificate, or "
            "else that CLUSTER-ca.key next to the inventory is this cluster's."
        )
    issuer = max(matches, key=_expiry)
    constraints = _extension(issuer, x509.BasicConstraints)
    if not (constraints and constraints.ca) or _expiry(issuer) < _now():
        raise AnsibleFilterError("haagent_ca_certificate has expired or is not a CA. Supply a valid CA certificate.")
    if not {certificate.issuer for certificate in bundle} <= {certificate.subject for certificate in bundle}:
        raise AnsibleFilterError("haagent_ca_certificate has an incomplete chain. Append the CAs up to the root.")
    return issuer, key


def _alternative_names(names):
    # Before version 15, libpq compares even an IP address only with the DNS names.
    result = [x509.DNSName(name) for name in sorted(set(map(str, names)))]
    addresses = [name.value for name in result if re.fullmatch(r"[\d.]+|.*:.*", name.value)]
    return result + [x509.IPAddress(ipaddress.ip_address(address)) for address in addresses]


def _saslprep(password):
    """Applies RFC 4013. Like PostgreSQL, it returns a password with prohibited characters as it is."""
    mapped = "".join(" " if stringprep.in_table_c12(c) else c for c in password if not stringprep.in_table_b1(c))
    tables = ("a1", "c21_c22", "c3", "c4", "c5", "c6", "c7", "c8", "c9")
    is_prohibited = any(getattr(stringprep, "in_table_" + table)(c) for table in tables for c in mapped)
    return password if is_prohibited else unicodedata.normalize("NFKC", mapped)


def _is_issued_by(certificate, issuer):
    authority = _extension(certificate, x509.AuthorityKeyIdentifier)
    return certificate.issuer == issuer.subject and (not authority or authority.key_identifier == _key_id(issuer))


def _key_id(certificate):
    stated = _extension(certificate, x509.SubjectKeyIdentifier)
    return (stated or x509.SubjectKeyIdentifier.from_public_key(certificate.public_key())).digest


def _extension(certificate, kind):
    return next((extension.value for extension in certificate.extensions if isinstance(extension.value, kind)), None)


def _expiry(certificate):
    return _get_time(certificate, "not_valid_after")


def _get_time(certificate, name):
    # Version 42 of cryptography has renamed these attributes.
    time = getattr(certificate, name + "_utc", None) or getattr(certificate, name)
    return time.replace(tzinfo=datetime.timezone.utc)


def _now():
    return datetime.datetime.now(datetime.timezone.utc)


def _name(common_name):
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, str(common_name))])


def _parse(pem):
    blocks = re.findall("-----BEGIN CERTIFICATE-----.+?-----END CERTIFICATE-----", pem, re.DOTALL)
    return [x509.load_pem_x509_certificate(block.encode()) for block in blocks]


def _format(certificates):
    return "".join(certificate.public_bytes(PEM).decode() for certificate in certificates)


def _format_number(certificate):
    return "{}{:x}".format(NUMBER_PREFIX, certificate.serial_number)


def _format_key(key):
    return key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()).decode()


class FilterModule:
    def filters(self):
        functions = (
            ca_bundle,
            can_replace_ca,
            complete_secrets,
            due_certificates,
            issue_certificates,
            new_key,
            record_certificates,
            revocation_list,
            revoked_numbers,
            scram_verifier,
            serial_numbers,
        )
        return {function.__name__: function for function in functions}
