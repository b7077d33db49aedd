using HaAgent.Postgres.Versions;

namespace HaAgent.Postgres.Settings;

/// <summary>Remembers the programs of major upgrades, until the operator changes <c>postgresql.bin_dir</c>.</summary>
/// <param name="configured">The value of that setting.</param>
/// <remarks>The version of the data selects the programs, so the two always change together.</remarks>
internal sealed class UpgradedPrograms(PostgresOptions options, string configured)
{
    /// <summary>Each line has a value of the setting, a major version and its directory, separated by tabs.</summary>
    private readonly SidecarFile _file = new(options, "programs");

    /// <summary>Returns the directory for the local data, or the newest one if there is no data. Blocks.</summary>
    public string FindDirectory()
    {
        var entries = Read();
        var version = entries.Count > 0 ? PostgresVersion.OfDataDirectory(options.DataDirectory) : default;
        return entries.FindLast(entry => !version.IsKnown || entry[1] == $"{version.Major}")?[2] ?? configured;
    }

    /// <param name="directory">Null forgets the version.</param>
    public void Set(int major, string? directory)
    {
        var others = Read().Where(entry => entry[1] != $"{major}");
        var entries = directory is null ? others : others.Append([configured, $"{major}", directory]);
        _file.Write(string.Concat(entries.Select(entry => string.Join('\t', entry) + "\n")));
    }

    private List<string[]> Read()
    {
        try
        {
            return
            [
                .. (_file.Read() ?? "")
                    .Split('\n')
                    .Select(line => line.Split('\t'))
                    .Where(entry => entry.Length == 3 && entry[0] == configured),
            ];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return []; // Programs of another version refuse the data.
        }
    }
}
