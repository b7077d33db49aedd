using System.Globalization;
using HaAgent.HostSetup.Local;
using HaAgent.Platform.FileSystem;

namespace HaAgent.HostSetup.Servers;

/// <summary>The servers that Debian's <c>postgresql-common</c> knows on this host.</summary>
internal static class DistributionServers
{
    private const string DisabledMode = "disabled\n";

    /// <summary>Users' objects have an OID from 16384 on.</summary>
    private const string HasObjectsQuery = """
        SELECT max(oid) >= 16384 FROM (SELECT oid FROM pg_database UNION ALL SELECT oid FROM pg_roles
          UNION ALL SELECT oid FROM pg_class UNION ALL SELECT oid FROM pg_proc) AS objects
        """;

    public static async Task<List<ListedServer>> ListAsync()
    {
        PostgresPrograms.FindNewest();
        var lines = (await HostShell.RunAsync("pg_lsclusters", "--no-header")).Split(
            '\n',
            StringSplitOptions.RemoveEmptyEntries
        );
        return
        [
            .. from line in lines
            let fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            where fields.Length >= 6 && fields[0].All(char.IsAsciiDigit) && fields[2].All(char.IsAsciiDigit)
            let server = new DistributionServer(
                int.Parse(fields[0], CultureInfo.InvariantCulture),
                fields[1],
                fields[5]
            )
            select new ListedServer(
                server,
                int.Parse(fields[2], CultureInfo.InvariantCulture),
                fields[3].StartsWith("online", StringComparison.Ordinal)
            ),
        ];
    }

    /// <summary>
    /// Plans to stop and disable the servers that have the cluster's port. Their data stays where it is.
    /// </summary>
    /// <param name="remedy">The advice for a server that may hold data; null to accept such a server.</param>
    /// <returns>Whether one of them is running, and so occupies the port for now.</returns>
    /// <exception cref="SetupException">A server may hold data.</exception>
    public static async Task<bool> PlanReplacementAsync(SetupPlan plan, int port, string? remedy)
    {
        var rivals = (await ListAsync()).FindAll(listed =>
            listed.Port == port && (listed.IsRunning || !IsDisabled(listed.Server))
        );
        foreach (var (server, _, isRunning) in rivals)
        {
            var answer = isRunning ? (await SqlShell.Local(port).TryAsync(HasObjectsQuery)).Output : "";
            var isUnused = answer == "f";
            if (!isUnused && remedy is not null)
            {
                var finding = answer == "t" ? "holds data" : "is stopped or refuses a peer login, so it may hold data";
                throw new SetupException($"The server {server} has port {port}, and {finding}. {remedy}");
            }

            plan.Warn(
                isUnused
                    ? $"The unused server {server} will be stopped and disabled."
                    : $"The server {server} will be stopped and disabled. Its data stays in {server.DataDirectory}."
            );
            var slot = isRunning ? (await SqlShell.Local(port).TryAsync("SHOW primary_slot_name")).Output : "";
            if (slot.Length > 0)
            {
                plan.Warn($"Its slot will retain WAL until you run 'haagentctl edit-config -s slots.{slot}=null'.");
            }

            plan.Add($"Stop and disable the server {server}.", async () =>
                await HostShell.RunToCompletionAsync(await PrepareStopAsync(server))
            );
        }

        return rivals.Exists(listed => listed.IsRunning);
    }

    /// <summary>Returns the commands that stop a server, and keep the distribution from starting it again.</summary>
    public static async Task<string[][]> PrepareStopAsync(DistributionServer server) =>
        [
            ["systemctl", "disable", "--now", server.Unit],
            // A server that was started without systemd is still running. The status 2 means that none is.
            [
                "sh",
                "-c",
                "pg_ctlcluster --skip-systemctl-redirect \"$0\" \"$1\" stop --mode fast || [ $? = 2 ]",
                $"{server.Version}",
                server.Name,
            ],
            await StageAsync(server.StartFile, DisabledMode, HostFiles.Public),
            ["systemctl", "daemon-reload"],
        ];

    /// <summary>Returns whether the commands of <see cref="PrepareStopAsync"/> have run.</summary>
    public static bool WasStopped(DistributionServer server) =>
        File.Exists(server.StartFile) && File.ReadAllText(server.StartFile) == DisabledMode;

    /// <summary>
    /// Writes the next content of a file of <c>postgres</c>, and returns the command that installs it.
    /// </summary>
    public static async Task<string[]> StageAsync(string path, string content, UnixFileMode mode)
    {
        var staged = $"{path}.haagent-staged";
        await SystemUser.AsPostgresAsync(() => AtomicFile.Write(staged, content, mode));
        return ["mv", "--no-target-directory", staged, path];
    }

    private static bool IsDisabled(DistributionServer server) =>
        File.Exists(server.StartFile)
        && File.ReadLines(server.StartFile).Any(line => line.Trim() is "disabled" or "manual");
}

/// <summary>A line of <c>pg_lsclusters</c>.</summary>
internal sealed record ListedServer(DistributionServer Server, int Port, bool IsRunning);
