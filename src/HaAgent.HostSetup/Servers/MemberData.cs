using System.Globalization;
using HaAgent.HostSetup.Local;
using HaAgent.Model.Server;
using HaAgent.Platform.FileSystem;

namespace HaAgent.HostSetup.Servers;

/// <summary>The data directory of this host's member. Nothing here deletes data.</summary>
internal static class MemberData
{
    /// <summary>Returns the major version, which an upgrade may have changed since the setup.</summary>
    public static int ReadVersion(string directory) =>
        int.Parse(File.ReadAllText($"{directory}/PG_VERSION"), CultureInfo.InvariantCulture);

    /// <summary>Returns whether the directory has files, or the agent has a record of earlier ones.</summary>
    public static bool Exists(string directory) =>
        File.Exists(SidecarPaths.NextTo(directory, NodeRecordFormat.FileName))
        || (
            Directory.Exists(directory)
            && Directory.EnumerateFileSystemEntries(directory).Any(entry => Path.GetFileName(entry) != "lost+found")
        );

    /// <exception cref="SetupException">A server runs on the directory.</exception>
    public static async Task RequireStoppedAsync(string directory)
    {
        var program = $"{PostgresPrograms.GetDirectory(PostgresPrograms.FindNewest())}/pg_ctl";
        if ((await HostShell.TryAsync(HostShell.AsPostgres(program, "status", "-D", directory))).Succeeded)
        {
            throw new SetupException(
                $"PostgreSQL still runs in {directory}. Stop it with 'runuser -u postgres -- {program} stop -D {directory}'."
            );
        }
    }

    /// <summary>
    /// Renames a data directory with the agent's files for it, and empties its tablespaces in the same way.
    /// </summary>
    /// <param name="suffix">The same value must be given if an interrupted call is repeated.</param>
    public static async Task SetAsideAsync(string directory, string suffix)
    {
        await RequireStoppedAsync(directory);
        await SystemUser.AsPostgresAsync(() =>
        {
            if (Directory.Exists(directory))
            {
                var tablespaces = Directory.Exists($"{directory}/pg_tblspc")
                    ? new DirectoryInfo($"{directory}/pg_tblspc").GetFileSystemInfos()
                    : [];
                Array.ForEach(tablespaces, link => MoveTablespace(link, suffix));
                UnixFileSystem.Rename(directory, $"{directory}.{suffix}");
            }

            foreach (var sidecar in ListSidecars(directory))
            {
                UnixFileSystem.Rename(sidecar, $"{directory}.{suffix}{sidecar[directory.Length..]}");
            }
        });
    }

    /// <summary>Deletes the files by which an agent would take the data for a member of the former cluster.</summary>
    public static Task DeleteAgentFilesAsync(string directory) =>
        SystemUser.AsPostgresAsync(() =>
        {
            string[] copies = ["postgresql.conf", "postgresql.base.conf", "pg_hba.conf", "pg_ident.conf"];
            HostFiles.Delete(copies.Select(name => $"{directory}/{name}.backup"));
            HostFiles.Delete(
                $"{directory}/patroni.dynamic.json",
                SidecarPaths.NextTo(directory, NodeRecordFormat.FileName)
            );
        });

    private static string[] ListSidecars(string directory) =>
        Directory.Exists(Path.GetDirectoryName(directory))
            ? Directory.GetFileSystemEntries(
                Path.GetDirectoryName(directory)!,
                SidecarPaths.NextTo(Path.GetFileName(directory), "*")
            )
            : [];

    /// <summary>A base backup needs the same path, and needs it empty.</summary>
    private static void MoveTablespace(FileSystemInfo link, string suffix)
    {
        if (link.LinkTarget is not { } target || target.EndsWith($".{suffix}", StringComparison.Ordinal))
        {
            return;
        }

        var moved = $"{target.TrimEnd('/')}.{suffix}";
        Directory.CreateDirectory(moved, HostFiles.Private | UnixFileMode.UserExecute);
        foreach (var version in Directory.GetDirectories(target, "PG_*"))
        {
            UnixFileSystem.Rename(version, Path.Join(moved, Path.GetFileName(version)));
        }

        var next = Path.Join(moved, "link");
        File.Delete(next);
        File.CreateSymbolicLink(next, moved);
        UnixFileSystem.Rename(next, link.FullName);
    }
}
