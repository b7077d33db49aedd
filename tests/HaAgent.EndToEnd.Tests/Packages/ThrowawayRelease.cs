using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Packages;

/// <summary>
/// A release of the compiled amd64 programs, signed with a new key. Its address already has version 0.0.1-rc.1.
/// </summary>
public sealed class ThrowawayRelease : IAsyncDisposable
{
    private const string CreateKeysAndEarlierRelease = """
        cd "$1"
        umask 022
        export GNUPGHOME=$(mktemp -d)
        trap 'gpgconf --kill all; rm -rf "$GNUPGHOME"' EXIT
        create_key() {
          local options=(--batch --pinentry-mode loopback --passphrase "$3")
          gpg "${options[@]}" --quick-generate-key "Throwaway <$1@example.org>" "$2" sign never
          gpg "${options[@]}" --armor --export-secret-keys "$1@" >"$1.key"
          gpg --armor --export "$1@" >"$1.asc"
        }
        create_key right rsa3072 ''
        create_key wrong rsa3072 ''
        create_key locked rsa3072 secret
        create_key elliptic ed25519 ''

        mkdir -p old/DEBIAN published/releases/0.0.1-rc.1
        printf 'Package: haagent\nVersion: 0.0.1~rc.1\nArchitecture: amd64\nDescription: old\n' >old/DEBIAN/control
        dpkg-deb --build old published/releases/0.0.1-rc.1/old.deb
        cd published
        sha256sum releases/*/* >SHA256SUMS
        gpg --local-user right@ --armor --detach-sign SHA256SUMS
        cp -r . ../tampered
        echo >>../tampered/releases/0.0.1-rc.1/old.deb
        """;

    private Task? _build;

    /// <summary>The server, whose directory has the keys, and the release in <c>published</c>.</summary>
    internal StaticWebServer Server { get; } = new();

    internal string Address => $"{Server.Address}/published";

    /// <summary>The version of the programs, as the file names of the unsigned packages have it.</summary>
    internal static string NewVersion => Path.GetFileName(BuiltPackages.Find("haagent_*_amd64.deb")).Split('_')[1];

    public ValueTask DisposeAsync() => Server.DisposeAsync();

    /// <summary>Builds and serves the release on the first call, so that other test runs build nothing.</summary>
    internal Task PublishAsync() => _build ??= BuildAsync();

    /// <summary>Runs <c>./build.sh release</c>, which writes to <c>output</c> in the server's directory.</summary>
    internal async Task<CommandResult> RunVerbAsync(string address, string keyFile)
    {
        string[] arguments =
        [
            "release",
            $"--url={address}",
            $"--key={Server.Root}/{keyFile}",
            $"--output={Server.Root}/output",
            $"--base-image={await DebianRoots.GetMinimalAsync()}",
            "--image=localhost/test/haagent",
            "--arch=amd64",
            "--no-compile",
        ];
        return await CommandRunner.RunAsync(Checkout.GetPath("build.sh"), arguments, TimeSpan.FromMinutes(30));
    }

    private async Task BuildAsync()
    {
        await BuiltPackages.RunScriptAsync(CreateKeysAndEarlierRelease, Server.Root);
        await Server.StartAsync();
        (await RunVerbAsync(Address, "right.key")).EnsureSuccess();
        await BuiltPackages.RunScriptAsync("cd \"$1\"; rm -r published; mv output published", Server.Root);
    }
}
