Name: haagent-patroni-compat
Version: @VERSION@
Release: 1
Summary: Patroni's command and service names for HaAgent
License: MIT
Packager: @MAINTAINER@
Group: Productivity/Databases/Servers
BuildArch: noarch
AutoReqProv: no
Requires: haagent >= @VERSION@
Provides: patroni = @PATRONI_VERSION@
Conflicts: patroni

%description
This package makes the commands patroni and patronictl, and the services
patroni and patroni@NAME, run HaAgent, so that existing scripts and Ansible
roles keep working.

%install
cp -a @ROOT@/. %{buildroot}

%post
if [ -d /run/systemd/system ]; then
  systemd-tmpfiles --create haagent-patroni-compat.conf || :
  systemctl daemon-reload || :
fi

%preun
if [ "$1" -eq 0 ]; then
  /usr/libexec/haagent/stop-services patroni
fi

%postun
if [ "$1" -eq 0 ] && [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
fi

%files
/usr/bin/*
/usr/lib/systemd/system/*
/usr/lib/tmpfiles.d/*
/usr/share/bash-completion/completions/*
/usr/share/fish/vendor_completions.d/*
/usr/share/zsh/site-functions/*
%doc /usr/share/man/man1/*

%changelog
* @DATE@ @MAINTAINER@ - @VERSION@-1
- See /usr/share/doc/haagent/changelog.gz.
