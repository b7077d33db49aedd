using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.Packages;

/// <summary>Debian file systems that debootstrap creates once, in <c>/var/cache/haagent-tests</c>.</summary>
internal static class DebianRoots
{
    public const string CacheDirectory = "/var/cache/haagent-tests";

    private const string CreateHost = """
        debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,procps "$suite" "$root" "$mirror"
        printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
        chmod 755 "$root/usr/sbin/policy-rc.d"
        mkdir -p "$root/etc/postgresql-common/createcluster.d"
        echo 'create_main_cluster = false' >"$root/etc/postgresql-common/createcluster.d/test.conf"
        echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/test"
        DEBIAN_FRONTEND=noninteractive LC_ALL=C unshare --mount --pid --fork --mount-proc --root "$root" \
          apt-get install --yes --no-install-recommends postgresql etcd-server etcd-client patroni rpm
        rm -r "$root/usr/sbin/policy-rc.d" "$root"/var/cache/apt/archives/*.deb "$root"/var/lib/apt/lists/*
        echo '127.0.0.1 localhost' >"$root/etc/hosts"
        """;

    private const string CreateMinimal = """
        debootstrap --variant=minbase "$suite" "$root" "$mirror"
        printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
        chmod 755 "$root/usr/sbin/policy-rc.d"
        echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/test"
        rm -r "$root"/var/cache/apt/archives/*.deb "$root"/var/lib/apt/lists/*
        """;

    private const string AddInstallers = """
        chroot "$root" apt-get update
        DEBIAN_FRONTEND=noninteractive LC_ALL=C unshare --mount --pid --fork --mount-proc --root "$root" \
          apt-get install --yes --no-install-recommends ansible-core curl dbus dnf gpg gpg-agent procps python3-apt \
          rpm sudo systemd systemd-sysv xz-utils
        rm -r "$root/etc/apt/sources.list" "$root"/var/cache/apt/archives/*.deb "$root"/var/lib/apt/lists/*
        echo localhost >"$root/etc/hostname"
        echo '127.0.0.1 localhost' >"$root/etc/hosts"
        """;

    private const string CreateSshHost = """
        debootstrap --variant=minbase \
          --include=systemd,systemd-sysv,dbus,procps,iproute2,openssh-server,python3,sudo,ca-certificates \
          "$suite" "$root" "$mirror"
        echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/test"
        chroot "$root" apt-get install --yes --download-only --no-install-recommends ansible-core ansible-lint \
          etcd-client etcd-server haproxy patroni pgbackrest pgbouncer postgresql python3-apt python3-etcd xz-utils \
          socat zookeeperd libpostgresql-jdbc-java node-pg python3-asyncpg
        mkdir "$root/srv/mirror"
        mv "$root"/var/cache/apt/archives/*.deb "$root/srv/mirror"
        (cd "$root/srv/mirror" && dpkg-scanpackages . >Packages)

        # A signed repository with the layout of the PostgreSQL project's, and with Debian 12's PostgreSQL.
        echo "deb $mirror bookworm main" >"$root/etc/apt/sources.list.d/old.list"
        chroot "$root" apt-get update
        chroot "$root" apt-get install --yes --download-only --no-install-recommends postgresql-15
        rm "$root/etc/apt/sources.list.d/old.list"
        index=main/binary-amd64/Packages
        mkdir -p "$root/srv/pgdg/apt/"{pool,dists/$suite-pgdg/${index%/*}}
        (
          export GNUPGHOME=$(mktemp -d)
          cd "$root/srv/pgdg/apt"
          mv "$root"/var/cache/apt/archives/*.deb pool
          dpkg-scanpackages pool >dists/$suite-pgdg/$index
          cd dists/$suite-pgdg
          gpg --batch --passphrase '' --quick-generate-key mirror rsa3072 sign never
          gpg --armor --export >"$root/srv/pgdg/key.asc"
          printf 'Suite: %s\nDate: %s\nComponents: main\nArchitectures: amd64\nSHA256:\n %s %s %s\n' $suite-pgdg \
            "$(date -Ru)" "$(sha256sum <$index | cut -c-64)" "$(wc -c <$index)" $index | gpg --clearsign >InRelease
          gpgconf --kill all
          rm -r "$GNUPGHOME"
        )
        echo 'deb [trusted=yes] file:/srv/mirror ./' >"$root/etc/apt/sources.list"
        rm -rf "$root"/var/lib/apt/lists/* "$root"/etc/{hostname,resolv.conf}
        : >"$root/etc/machine-id"
        echo '127.0.0.1 localhost' >"$root/etc/hosts"
        """;

    private const string CreateKernel = """
        mkdir -p "$root"
        cd "$root"
        apt-get download "$(apt-cache depends linux-image-amd64 | awk '/Depends: linux-image/ { print $2 }')"
        dpkg-deb --fsys-tarfile ./*.deb |
          tar --extract --transform 's,.*/,,' --wildcards '*/vmlinuz-*' '*/e1000.ko*' '*/watchdog.ko*' '*/i6300esb.ko*'
        rm ./*.deb
        mv vmlinuz-* vmlinuz
        """;

    private const string CreateArm64Libraries = """
        debootstrap --arch=arm64 --variant=minbase --include=openssl --download-only "$suite" "$root/download" "$mirror"
        for package in "$root"/download/var/cache/apt/archives/{libc6,libgcc-s1,libssl3*,libzstd1,zlib1g}_*.deb; do
          [[ ! -e $package ]] || dpkg-deb --extract "$package" "$root"
        done
        rm -r "$root/download"
        [[ -e $root/lib ]] || ln -s usr/lib "$root/lib"
        """;

    private const string CreateOldOpenSsl = """
        debootstrap --variant=minbase --include=libssl1.1 --download-only bullseye "$root/download" "$mirror"
        dpkg-deb --fsys-tarfile "$root"/download/var/cache/apt/archives/libssl1.1_*.deb |
          tar --extract --directory "$root" --transform 's,.*/,,' --wildcards '*.so.1.1'
        rm -r "$root/download"
        """;

    /// <summary>Returns a directory with the libraries of OpenSSL 1.1.1, from Debian 11.</summary>
    public static Task<string> GetOldOpenSslAsync() => GetAsync("openssl", CreateOldOpenSsl);

    /// <summary>Returns a system with systemd, PostgreSQL, etcd, rpm and Debian's Patroni.</summary>
    public static Task<string> GetHostAsync() => GetAsync("host", CreateHost);

    /// <summary>Returns a system with only the essential packages and apt, like Debian's container image.</summary>
    public static Task<string> GetMinimalAsync() => GetAsync("minimal", CreateMinimal);

    /// <summary>Returns a system with systemd, apt, dnf and Ansible, and without any package sources.</summary>
    public static async Task<string> GetInstallerHostAsync() =>
        await GetAsync("installers", $"cp -a {await GetMinimalAsync()} \"$root\"\n{AddInstallers}");

    /// <summary>Returns a new installation with SSH and Python, whose apt needs no network.</summary>
    public static Task<string> GetSshHostAsync(string suite) => GetAsync("ssh", CreateSshHost, suite);

    /// <summary>Returns a directory with Debian's <c>vmlinuz</c>, and the modules for QEMU's devices.</summary>
    public static Task<string> GetKernelAsync() => GetAsync("kernel", CreateKernel);

    /// <summary>Returns a directory with the shared libraries that the arm64 programs need.</summary>
    public static Task<string> GetArm64LibrariesAsync() => GetAsync("arm64", CreateArm64Libraries);

    private static async Task<string> GetAsync(string name, string script, string? suite = null)
    {
        Assert.SkipUnless(ServiceUser.IsRoot, "This test needs root.");

        var isBookworm = (await File.ReadAllLinesAsync("/etc/os-release")).Contains("VERSION_CODENAME=bookworm");
        suite ??= isBookworm ? "bookworm" : "trixie";

        // The hash in the name invalidates the directory when the script changes.
        var hash = await BuiltPackages.RunScriptAsync("sha256sum <<<\"$1\" | cut -c1-8", script);
        var directory = Path.Join(CacheDirectory, $"{name}-{suite}-{hash}");
        Directory.CreateDirectory(CacheDirectory);
        await BuiltPackages.RunScriptAsync(
            $"""
            exec 9>"$1.lock"
            flock 9
            [[ ! -d $1 ]] || exit 0
            root=$1.new suite=$2 mirror=http://deb.debian.org/debian
            umask 022
            rm -rf --one-file-system "$root"
            {script}
            mv "$root" "$1"
            """,
            directory,
            suite
        );
        return directory;
    }
}
