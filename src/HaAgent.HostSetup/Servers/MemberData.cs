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

    /// <exception cref="SetupException">A server runs on the directory, or that cannot be excluded.</exception>
    public static async Task RequireStoppedAsync(string directory)
    {
        if (await FindRunningServerAsync(directory) is { } problem)
        {
            throw new SetupException(problem);
        }
    }

    /// <summary>Returns null if no server runs on the directory, and otherwise a message with the remedy.</summary>
    public static async Task<string?> FindRunningServerAsync(string directory)
    {
        var program = $"{PostgresPrograms.GetDirectory(PostgresPrograms.FindNewest())}/pg_ctl";
        var status = await HostShell.TryAsync(HostShell.AsPostgres(program, "status", "-D", directory));
        if (status.Succeeded)
        {
            var command = $"runuser -u postgres -- {program} stop -D {directory}";
            return $"PostgreSQL still runs in {directory}. Stop it with '{command}'.";
        }

        // pg_ctl also fails for a directory that it cannot read, or that is no data directory.
        const int NotRunning = 3;
        return status.ExitCode != NotRunning && File.Exists($"{directory}/postmaster.pid")
            ? $"It is unknown whether PostgreSQL runs in {directory}: {status.ErrorSummary}. Stop that server, and delete postmaster.pid if it remains."
            : null;
    }

    /// <summary>Renames a data directory, with the agent's files for it.</summary>
    public static async Task SetAsideAsync(string directory, string suffix)
    {
        await RequireStoppedAsync(directory);
        await SystemUser.AsPostgresAsync(() =>
        {
            if (Directory.Exists(directory))
            {
                UnixFileSystem.Rename(directory, $"{directory}.{suffix}");
            }

            foreach (var sidecar in ListSidecars(directory))
            {
                UnixFileSystem.Rename(sidecar, $"{directory}.{suffix}{sidecar[directory.Length..]}");
            }
        });
    }

    /// <summary>
    /// Empties a tablespace for a base backup, and points the stopped server that has it to the new place.
    /// </summary>
    /// <param name="servers">The data directories on this host.</param>
    /// <exception cref="SetupException">
    /// None of these servers has the tablespace, or one that has it is running.
    /// </exception>
    public static async Task SetTablespaceAsideAsync(string path, string suffix, IEnumerable<string> servers)
    {
        var moved = $"{path}.{suffix}";
        var links = servers
            .Distinct()
            .SelectMany(directory => ListTablespaceLinks(directory).Select(link => (Server: directory, Link: link)))
            .Where(entry => entry.Link.LinkTarget?.TrimEnd('/') == path)
            .ToList();
        if (links is not [var (server, link)])
        {
            throw new SetupException(
                $"{path} is not the tablespace of exactly one server on this host. Empty it yourself."
            );
        }

        // The parent may belong to root, and the tablespace may be a volume of its own, from which mv has to copy.
        await RequireStoppedAsync(server);
        if (!Path.Exists(moved))
        {
            Directory.CreateDirectory(moved, HostFiles.Private | UnixFileMode.UserExecute);
            HostFiles.SetOwner(moved, await SystemUser.FindAsync("postgres"));
        }

        const string Move = "mv -t \"$1\" \"$0\"/PG_* && ln -sfn \"$1\" \"$2\"";
        var command = HostShell.AsPostgres("sh", "-c", Move, path, moved, link.FullName);
        string[] commandLine = [command.Program, .. command.Arguments];
        await HostShell.RunToCompletionAsync(commandLine);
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

    private static FileSystemInfo[] ListTablespaceLinks(string directory) =>
        Directory.Exists($"{directory}/pg_tblspc")
            ? new DirectoryInfo($"{directory}/pg_tblspc").GetFileSystemInfos()
            : [];
}
