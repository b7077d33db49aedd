using HaAgent.Platform.Linux;
using HaAgent.Postgres.Configuration.Versions;

namespace HaAgent.Postgres.Configuration.Settings;

/// <summary>Remembers the programs of major upgrades, until the operator changes <c>postgresql.bin_dir</c>.</summary>
/// <remarks>The version of the data selects the programs, so the two always change together.</remarks>
internal sealed class UpgradedPrograms(PostgresOptions options)
{
    /// <summary>Each line has a value of the setting, a major version and its directory, separated by tabs.</summary>
    private readonly SidecarFile _file = new(options, "programs");
    private volatile List<string[]>? _usable;

    /// <summary>Returns the directory for the local data, or the newest one if there is no data.</summary>
    /// <param name="configured">The value of <c>postgresql.bin_dir</c>.</param>
    /// <remarks>After the first <see cref="Refresh"/>, it does not read the disk, which may hang.</remarks>
    public string FindDirectory(string configured) =>
        (_usable ??= ReadUsable()).FindLast(entry => entry[0] == configured)?[2] ?? configured;

    /// <summary>Call this when the version of the data may have changed. Blocks on the disk.</summary>
    public void Refresh() => _usable = ReadUsable();

    /// <param name="directory">Null forgets the version.</param>
    public void Set(string configured, int major, string? directory)
    {
        var others = Read().Where(entry => entry[0] == configured && entry[1] != $"{major}");
        var entries = directory is null ? others : others.Append([configured, $"{major}", directory]);
        _file.Write(string.Concat(entries.Select(entry => string.Join('\t', entry) + "\n")));
    }

    private List<string[]> ReadUsable()
    {
        var entries = Read();
        var version = entries.Count > 0 ? PostgresVersion.OfDataDirectory(options.DataDirectory) : default;
        return entries.FindAll(entry => !version.IsKnown || entry[1] == $"{version.Major}");
    }

    private List<string[]> Read()
    {
        // An unreadable file is harmless, because programs of another version refuse the data.
        var lines = (OptionalRead.Run(_file.Read) ?? "").Split('\n');
        return [.. lines.Select(line => line.Split('\t')).Where(entry => entry.Length == 3)];
    }
}
