using System.Globalization;
using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Servers;

/// <summary>The versions of PostgreSQL that Debian's or Ubuntu's packages have installed.</summary>
internal static class PostgresPrograms
{
    private const string Root = "/usr/lib/postgresql";

    public static string GetDirectory(int version) => $"{Root}/{version}/bin";

    /// <exception cref="SetupException">No server is installed.</exception>
    public static int FindNewest() =>
        (Directory.Exists(Root) ? Directory.GetDirectories(Root) : [])
            .Select(path =>
                int.TryParse(Path.GetFileName(path), CultureInfo.InvariantCulture, out var version) ? version : 0
            )
            .Where(IsInstalled)
            .Max(version => (int?)version)
        ?? throw new SetupException($"{Root} has no PostgreSQL server. Run 'apt-get install postgresql'.");

    /// <summary>Checks that this host can run a copy of the cluster's server.</summary>
    /// <param name="libraries">The items of <c>shared_preload_libraries</c>.</param>
    /// <exception cref="SetupException">The version or a library is missing.</exception>
    public static void Require(int version, IEnumerable<string> libraries)
    {
        if (!IsInstalled(version))
        {
            throw new SetupException(
                $"The cluster runs PostgreSQL {version}, which this host lacks. Run 'apt-get install postgresql-{version}'."
            );
        }

        var missing = libraries.Where(library =>
        {
            var path = Path.Combine($"{Root}/{version}/lib", library.Replace("$libdir/", "", StringComparison.Ordinal));
            return !File.Exists(path) && !File.Exists($"{path}.so");
        });
        if (string.Join(", ", missing) is { Length: > 0 } list)
        {
            throw new SetupException(
                $"The cluster preloads {list}, which this host lacks. Install it for PostgreSQL {version}."
            );
        }
    }

    private static bool IsInstalled(int version) => File.Exists($"{GetDirectory(version)}/postgres");
}
