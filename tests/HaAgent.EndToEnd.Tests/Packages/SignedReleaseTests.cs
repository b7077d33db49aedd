using System.Diagnostics;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using static HaAgent.EndToEnd.Tests.Packages.ThrowawayRelease;

namespace HaAgent.EndToEnd.Tests.Packages;

/// <summary>
/// Installs a release by the commands in the manual. Each test has a new host, which serves its own copy of the release
/// from <c>/srv/published</c>.
/// </summary>
[Collection(nameof(NonParallel))]
public sealed class SignedReleaseTests(ThrowawayRelease release) : IClassFixture<ThrowawayRelease>, IAsyncDisposable
{
    private const string Apt = "haagent.sources";
    private const string Dnf = "haagent.repo";
    private const string UseWrongKey = "cp /fixture/wrong.asc haagent.asc";

    // The size stays the same, so that only a checksum reveals the change.
    private const string ChangePackages = """
        for file in releases/*/haagent*64.{deb,rpm}; do printf changed | dd of=$file seek=2000 conv=notrunc; done
        """;

    // RPM's database is empty on Debian, so one package declares what the system provides.
    private const string ImitateRedHat = """
        mkdir -p /etc/yum.repos.d /etc/dnf/vars /etc/pki/rpm-gpg
        echo 9 >/etc/dnf/vars/releasever
        rm /etc/debian_version /etc/os-release
        printf 'NAME="Red Hat Enterprise Linux"\nID=rhel\nVERSION_ID=9.0\n' >/etc/os-release
        echo 'Red Hat Enterprise Linux release 9.0' >/etc/redhat-release
        cat >/tmp/system.spec <<END
        Name: system
        Version: 1
        Release: 1
        Summary: system
        License: MIT
        Provides: libc.so.6(GLIBC_2.28)(64bit) libssl.so.3()(64bit) /bin/sh /usr/bin/kill /usr/bin/setsid coreutils grep
        %description
        %files
        END
        rpmbuild -bb /tmp/system.spec
        rpm --install /root/rpmbuild/RPMS/*/*.rpm
        """;

    private const string InstallCollection = """
        ansible-galaxy collection install releases/*/haagent-cluster-*.tar.gz
        cat >/tmp/install.yml <<END
        - hosts: localhost
          gather_facts: false
          tasks:
            - import_role: {name: haagent.cluster.haagent, tasks_from: platform}
            - import_role: {name: haagent.cluster.haagent, tasks_from: fetch_package}
            - import_role: {name: haagent.cluster.haagent, tasks_from: agent_package}
        END
        """;

    private const string Playbook = "ansible-playbook /tmp/install.yml";
    private const string BundledFiles =
        "~/.ansible/collections/ansible_collections/haagent/cluster/roles/haagent/files";

    private readonly SystemdHost _host = new();

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Theory(Explicit = true)]
    [InlineData(Apt)]
    [InlineData(Dnf)]
    public async Task NewHostInstallsFromRepository(string source)
    {
        await BootAsync(source);
        var commands = ReadCommands(source);
        var clock = Stopwatch.StartNew();

        var output = await RunAsync(commands);

        Assert.StartsWith($"haagent {NewVersion}", output.Split('\n')[^1], StringComparison.Ordinal);
        var figures = $"{commands.Split('\n').Length} commands, {clock.Elapsed.TotalSeconds:F1} s";
        SoakReport.Add($"From a new host to haagent --version, with {source}", 1, figures, "local server");
    }

    [Theory(Explicit = true)]
    [InlineData(Apt, ChangePackages, "Hash Sum mismatch")]
    [InlineData(Apt, "sed -i s/optional/required/ Packages", "Hash Sum mismatch")]
    [InlineData(Apt, "sed -i s/HaAgent/Changed/ InRelease", "BADSIG")]
    [InlineData(Apt, UseWrongKey, "NO_PUBKEY")]
    [InlineData(Dnf, ChangePackages, "checksum doesn't match")]
    [InlineData(Dnf, "echo >>repodata/repomd.xml", "GPG signature verification error")]
    [InlineData(Dnf, UseWrongKey, "GPG signature verification error")]
    public async Task TamperedRepositoryIsRefused(string source, string change, string message)
    {
        await BootAsync(source);
        await RunAsync(change);

        await AssertRefusedAsync(ReadCommands(source), message);
    }

    [Fact(Explicit = true)]
    public async Task EarlierReleaseStaysInstallable()
    {
        await BootAsync(Apt);
        await RunAsync(ReadCommands(Apt));
        Assert.Equal("Throwaway <right@example.org>", await RunAsync("dpkg-query -Wf '${Maintainer}' haagent"));

        await RunAsync("apt-get install --yes --allow-downgrades haagent=0.0.1~rc.1");

        Assert.Equal("0.0.1~rc.1", await RunAsync("dpkg-query -Wf '${Version}' haagent"));
    }

    [Theory(Explicit = true)]
    [InlineData(Apt, "haagent_*_amd64.deb", "dpkg-query --show haagent")]
    [InlineData(Dnf, "haagent-*.x86_64.rpm", "rpm --query haagent")]
    public async Task AnsibleInstallsOnlySignedPackages(string source, string package, string query)
    {
        await BootAsync(source);
        await RunAsync(InstallCollection);
        var fromRepository = $"{Playbook} -e haagent_package=$REPOSITORY/$(echo releases/*/{package})";

        await AssertRefusedAsync($"{Playbook} -e haagent_signing_key=/fixture/wrong.asc", "no valid signature");
        await RunAsync(ChangePackages);
        await AssertRefusedAsync(fromRepository, "differs from its signed checksum");
        await RunAsync($"cd releases/{NewVersion}; sha256sum {package} >SHA256SUMS");
        await AssertRefusedAsync(fromRepository, "no valid signature");

        await RunAsync($"cp /fixture/published/releases/{NewVersion}/{{SHA256SUMS,{package}}} releases/{NewVersion}");
        await RunAsync($"{fromRepository}; {query}");

        // The bundled package is the same one, and its signature is valid too.
        Assert.Contains("changed=0", await RunAsync(Playbook), StringComparison.Ordinal);
    }

    [Fact(Explicit = true)]
    public async Task AnsibleAcceptsOnlyLocalFiles_WithoutKey()
    {
        await BootAsync(Apt);
        await RunAsync($"{InstallCollection}\nrm {BundledFiles}/{{haagent.asc,SHA256SUMS*}}");

        await AssertRefusedAsync($"{Playbook} -e haagent_package=$REPOSITORY/any.deb", "Set haagent_signing_key");
        await RunAsync($"{Playbook}; haagent --version");
    }

    [Fact(Explicit = true)]
    public async Task SignedChecksumsAndProvenanceCoverAllFiles()
    {
        await release.PublishAsync();
        using var copy = TempDirectory.Create("download");
        var directory = $"{release.Server.Root}/published/releases/{NewVersion}";
        var script = $"""
            cd "$1"
            export GNUPGHOME=$1
            ln -s "$2"/* "$2/../../haagent.asc" .
            {ReadCommands("gpgv", "SECURITY.md")}
            gpgv --keyring ./haagent.gpg provenance.json.asc provenance.json
            """;

        var verified = (await BuiltPackages.RunScriptAsync(script, copy.Path, directory)).Split('\n');

        // Four packages, the archive, the SBOM, the collection, the chart, the image, and the provenance's two files.
        Assert.Equal(11, verified.Count(line => line.EndsWith(": OK", StringComparison.Ordinal)));
        var statement = JsonNode.Parse(await File.ReadAllTextAsync($"{directory}/provenance.json"))!;
        Assert.Equal(
            (await File.ReadAllLinesAsync($"{directory}/SHA256SUMS")).SkipLast(2),
            statement["subject"]!.AsArray().Select(subject => $"{subject!["digest"]!["sha256"]}  {subject["name"]}")
        );
    }

    [Fact(Explicit = true)]
    public async Task ChartFromRepositoryNamesReleasedImage()
    {
        await release.PublishAsync();
        var image = $"\"localhost/test/haagent:{NewVersion}\"";

        var manifests = await BuiltPackages.RunScriptAsync(
            $"$HAAGENT_TEST_HELM template demo haagent --repo {release.Address} --version {NewVersion}"
        );
        var index = await BuiltPackages.RunScriptAsync(
            "tar --extract --to-stdout --file \"$1\"/published/releases/*/*-image-amd64.tar index.json",
            release.Server.Root
        );

        Assert.Contains($"image: {image}", manifests, StringComparison.Ordinal);
        Assert.Contains(image, index, StringComparison.Ordinal);
    }

    [Theory(Explicit = true)]
    [InlineData("published", "right.key", "A release is never replaced")]
    [InlineData("published", "wrong.key", "No public key")]
    [InlineData("tampered", "right.key", "differs from its signed checksum")]
    [InlineData("http://127.0.0.1:1", "right.key", "pass --first")]
    [InlineData("new", "right.key", "pass --first")]
    [InlineData("ftp://127.0.0.1", "right.key", "must begin with https://")]
    [InlineData("new", "right.asc", "exactly one secret key")]
    [InlineData("new", "locked.key", "without a passphrase")]
    [InlineData("new", "elliptic.key", "must be an RSA key")]
    public async Task BuildRefusesBadInput(string address, string key, string message)
    {
        await release.PublishAsync();

        var result = await release.RunVerbAsync(new Uri(new Uri(release.Address), address).AbsoluteUri, key);

        Assert.Contains(message, result.Err, StringComparison.Ordinal);
        Assert.Equal(1, result.ExitCode);
        Assert.False(Directory.Exists($"{release.Server.Root}/output"));
    }

    /// <summary>Returns the only code block of a page that contains a text.</summary>
    private static string ReadCommands(string text, string page = "docs/start/installation.md")
    {
        var blocks = File.ReadAllText(Checkout.GetPath(page)).Split("```").Where((_, index) => index % 2 == 1);
        return blocks.Single(block => block.Contains(text, StringComparison.Ordinal)).Split('\n', 2)[1].Trim();
    }

    private async Task BootAsync(string source)
    {
        await release.PublishAsync();
        await _host.StartAsync([
            $"--bind-ro={release.Server.Root}:/fixture",
            $"--directory={await DebianRoots.GetInstallerHostAsync()}",
            "--volatile=overlay",
            "--private-network",
        ]);
        await _host.RunAsync(
            $"""
            tar --create --directory /fixture --exclude '*.tar' published | tar --extract --directory /srv
            systemd-run python3 -m http.server --bind 127.0.0.1 --directory /srv {release.Server.Port}
            {(source == Dnf ? ImitateRedHat : "")}
            """
        );
        await _host.WaitUntilAsync($"curl --fail --head {release.Address}/index.html");
    }

    private Task<string> RunAsync(string script) =>
        _host.RunAsync($"export LC_ALL=C.UTF-8 REPOSITORY={release.Address}\ncd /srv/published\n{script}");

    private async Task AssertRefusedAsync(string script, string message)
    {
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => RunAsync(script));
        Assert.True(failure.Message.Contains(message, StringComparison.Ordinal), failure.Message);
        await RunAsync("test ! -e /usr/bin/haagent");
    }
}
