using System.Globalization;
using HaAgent.Build.Common;

namespace HaAgent.Build.Packaging;

/// <summary>The facts that all packages of one build share.</summary>
/// <param name="Version">The semantic version of the programs, which appears in the file names.</param>
/// <param name="PatroniVersion">The Patroni version that the programs are compatible with.</param>
/// <param name="Time">The time of the commit, which becomes the modification time of every packaged file.</param>
/// <param name="Completions">The completion scripts of the clients, by command and shell.</param>
internal sealed record Release(
    string Version,
    string PatroniVersion,
    DateTimeOffset Time,
    IReadOnlyDictionary<(string Command, string Shell), string> Completions
)
{
    /// <summary>The key that signs the packages; null for a local build.</summary>
    public SigningKey? Key { get; init; }

    /// <summary>The owner of the key. A local build has no maintainer, but the formats require an address.</summary>
    public string Maintainer => Key?.UserId ?? "Local build <root@localhost>";

    /// <summary>The version for dpkg and RPM. Both sort a pre-release before its release only after a tilde.</summary>
    public string PackageVersion => string.Join('~', Version.Split('-', 2)).Replace('-', '.');

    /// <summary>Reads a file in <c>packaging</c>, and replaces the placeholders that all packages share.</summary>
    public string ReadTemplate(string path) =>
        File.ReadAllText(Path.Join(Paths.Packaging, path))
            .Replace("@VERSION@", PackageVersion)
            .Replace("@PATRONI_VERSION@", PatroniVersion)
            .Replace("@MAINTAINER@", Maintainer)
            .Replace("@DATE@", Time.ToString("ddd MMM dd yyyy", CultureInfo.InvariantCulture));
}
