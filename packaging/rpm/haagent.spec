Name: haagent
Version: @VERSION@
Release: 1
Summary: High-availability agent for PostgreSQL
License: @LICENSES@
Packager: @MAINTAINER@
Group: Productivity/Databases/Servers
# The dependency generator is not used, because it does not see that the programs load OpenSSL at run time.
AutoReqProv: no
Requires: libc.so.6(GLIBC_@GLIBC@)(64bit)
Requires: (libssl.so.3()(64bit) or libssl.so.1.1()(64bit))
Requires: /usr/bin/kill
Requires: /usr/bin/setsid
Requires: coreutils
Requires: grep
Requires(pre): grep
Recommends: libgssapi_krb5.so.2()(64bit)

%description
One agent runs next to each PostgreSQL server, and the agents elect a leader
through etcd or Consul. When the primary is lost, they promote a replica.
HaAgent reads Patroni's configuration file, uses the same keys and serves the
same REST API, so both can share a cluster.

%install
cp -a @ROOT@/. %{buildroot}

%pre
@PREINST@

%post
# The services are neither enabled nor started, and are never restarted, because that would restart PostgreSQL.
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
fi
if [ "$1" -gt 1 ]; then
  /usr/libexec/haagent/restart-agents
fi

%preun
if [ "$1" -eq 0 ]; then
  /usr/libexec/haagent/stop-services haagent
  /usr/libexec/haagent/stop-services haagent-pgbouncer
  systemctl --no-reload --quiet disable haagent.service haagent@.service haagent-pgbouncer.service || :
fi

%postun
if [ "$1" -eq 0 ] && [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
fi

%files
%dir /etc/haagent
/usr/bin/*
/usr/lib/systemd/system/*
/usr/libexec/haagent
/usr/share/haagent
/usr/share/bash-completion/completions/*
/usr/share/fish/vendor_completions.d/*
/usr/share/zsh/site-functions/*
%doc /usr/share/man/man1/*
%dir /usr/share/doc/haagent
%doc /usr/share/doc/haagent/changelog.gz
%doc /usr/share/doc/haagent/sbom.cdx.json
%doc /usr/share/doc/haagent/*.md
%doc /usr/share/doc/haagent/docs
%doc /usr/share/doc/haagent/packaging
%license /usr/share/doc/haagent/copyright
%license /usr/share/doc/haagent/*-notices.txt

%changelog
* @DATE@ @MAINTAINER@ - @VERSION@-1
- See /usr/share/doc/haagent/changelog.gz.
