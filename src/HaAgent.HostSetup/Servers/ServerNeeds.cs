using HaAgent.HostSetup.Local;
using HaAgent.Platform.Processes;

namespace HaAgent.HostSetup.Servers;

/// <summary>What a host must have to run a copy of the cluster's server.</summary>
/// <param name="Libraries">The items of <c>shared_preload_libraries</c>.</param>
/// <param name="Locales">A standby streams without a database's locale, but admits no client to that database.</param>
/// <param name="Tablespaces">The directories of the tablespaces.</param>
internal sealed record ServerNeeds(int Version, string[] Libraries, string[] Locales, string[] Tablespaces)
{
    private const string LocalesQuery = """
        SELECT unnest(ARRAY[datcollate::text, datctype::text]) FROM pg_database
        UNION SELECT reset_val FROM pg_settings WHERE name IN ('lc_messages', 'lc_monetary', 'lc_numeric', 'lc_time')
        """;

    private const string TablespacesQuery =
        "SELECT path FROM pg_tablespace, pg_tablespace_location(oid) AS path WHERE path LIKE '/%'";

    /// <summary>Reads the needs of this host's running server.</summary>
    public static async Task<ServerNeeds> ReadAsync(HostState host)
    {
        var shell = SqlShell.Local(host.Cluster.Port);
        var libraries = await ListAsync("SHOW shared_preload_libraries", ',');
        return new(
            MemberData.ReadVersion(host.DataDirectory),
            [.. libraries.Select(library => library.Trim('"')).Where(library => library.Length > 0)],
            await ListAsync(LocalesQuery, '\n'),
            await ListAsync(TablespacesQuery, '\n')
        );

        async Task<string[]> ListAsync(string query, char separator) =>
            (await shell.QueryAsync(query)).Split(
                separator,
                StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries
            );
    }

    /// <param name="setsDataAside">Whether the tablespaces will be emptied.</param>
    /// <exception cref="SetupException">This host lacks something.</exception>
    public async Task RequireAsync(bool setsDataAside)
    {
        PostgresPrograms.Require(Version, Libraries);
        foreach (var locale in Locales)
        {
            var probe = new Command("locale", ["charmap"])
            {
                UseCLocale = false,
                Environment = new Dictionary<string, string> { ["LC_ALL"] = locale },
            };
            if (await HostShell.TryAsync(probe) is not { Succeeded: true, Error: "" })
            {
                throw new SetupException(
                    $"The cluster uses the locale {locale}, which this host lacks. Add it with 'dpkg-reconfigure locales'."
                );
            }
        }

        foreach (var path in Tablespaces)
        {
            if (!(await HostShell.TryAsync(HostShell.AsPostgres("test", "-d", path, "-a", "-O", path))).Succeeded)
            {
                throw new SetupException(
                    $"The cluster has a tablespace in {path}. Create that directory on this host, with postgres as its owner."
                );
            }

            if (HostFiles.HasEntries(path) && !setsDataAside)
            {
                throw new SetupException(
                    $"The cluster has a tablespace in {path}, which is not empty here. If it holds a server's data, add --set-data-aside."
                );
            }
        }
    }
}
