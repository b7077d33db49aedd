using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Operations;

/// <summary>A pgBackRest repository that all nodes of a cluster share.</summary>
/// <param name="program">The path of <c>pgbackrest</c>.</param>
/// <param name="directory">The repository of another cluster, or null for one of its own.</param>
public sealed class PgBackRestRepository(TestCluster cluster, string program, string? directory = null)
{
    private const string Stanza = "demo";

    public string RootDirectory => directory ?? Path.Join(cluster.RootDirectory, "repository");

    public string ArchiveDirectory => Path.Join(RootDirectory, "archive");

    /// <summary>
    /// Returns the directory below which a node's tablespaces are restored. The locations in a backup may belong to
    /// another node on the same machine.
    /// </summary>
    public static string GetTablespaceRoot(TestNode node) => Path.Join(node.RootDirectory, "tablespaces");

    /// <summary>Sets <c>archive_command</c> and <c>restore_command</c>. The stanza is not created.</summary>
    public void ConfigureNodes()
    {
        foreach (var node in cluster.Nodes)
        {
            File.WriteAllText(
                GetConfigurationFile(node),
                $"""
                [global]
                repo1-path={RootDirectory}
                repo1-bundle=y
                lock-path={node.RootDirectory}/lock
                spool-path={node.RootDirectory}/spool
                log-level-file=off
                compress-type=lz4
                start-fast=y
                [{Stanza}]
                pg1-path={node.DataDirectory}
                pg1-port={node.Configuration.PostgresPort}
                pg1-socket-path={node.Configuration.RunDirectory}
                pg1-user={AgentConfiguration.Superuser}
                tablespace-map-all={GetTablespaceRoot(node)}
                """
            );
            var command = GetCommand(node);
            node.WriteConfiguration(
                node.Configuration.WithSetting("postgresql.parameters.archive_mode", true)
                    .WithSetting("postgresql.parameters.archive_command", $"{command} archive-push %p")
                    .WithSetting("postgresql.recovery_conf.restore_command", $"{command} archive-get %f %p")
            );
        }
    }

    /// <summary>Makes a node reach the repository by the remote protocol, over a shell instead of SSH.</summary>
    public void UseRepositoryHost(TestNode node)
    {
        var file = GetConfigurationFile(node);
        File.Copy(file, $"{file}.host");
        File.WriteAllText($"{file}.ssh", "#!/bin/sh\nfor command; do :; done\nexec sh -c \"$command\"\n");
        File.SetUnixFileMode($"{file}.ssh", File.GetUnixFileMode("/bin/sh"));
        File.AppendAllText(
            file,
            $"\nrepo1-host=backup\nrepo1-host-cmd={program}\nrepo1-host-config={file}.host\ncmd-ssh={file}.ssh\n"
        );
    }

    /// <summary>Returns the program with the options of a node.</summary>
    public string GetCommand(TestNode node) => $"{program} {string.Join(' ', GetOptions(node))}";

    /// <summary>Runs pgBackRest with the configuration of a node.</summary>
    public Task<CommandResult> RunAsync(TestNode node, params string[] arguments) =>
        CommandRunner.RunAsync(
            program,
            [.. GetOptions(node), .. arguments],
            TimeSpan.FromMinutes(5),
            unprivileged: true
        );

    private static string GetConfigurationFile(TestNode node) => Path.Join(node.RootDirectory, "pgbackrest.conf");

    private static string[] GetOptions(TestNode node) => ["--config", GetConfigurationFile(node), $"--stanza={Stanza}"];
}
