using HaAgent.Core.Server;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres.Rejoin;

/// <summary>
/// Bootstraps a new cluster. It runs initdb or a custom method, and later creates the roles and runs
/// <c>post_bootstrap</c> on the started server.
/// </summary>
internal sealed class ClusterCreation(ServerContext context, DataDirectoryRemoval removal, CustomBootstrap custom)
{
    private static readonly TimeSpan InitDbWithin = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan UsersWithin = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ScriptWithin = TimeSpan.FromHours(1);

    public Task<StepResult> InitializeAsync(CancellationToken stop) =>
        context.Options.BootstrapMethod is { } method
            ? custom.InitializeAsync(method, stop)
            : Steps.RunAsync(context, "initdb", () => InitDbAsync(stop));

    public Task<StepResult> FinishInitializeAsync(CancellationToken stop) =>
        Steps.RunAsync(context, "creating users", () => CreateRolesAndRunScriptAsync(stop));

    private async Task<string?> InitDbAsync(CancellationToken stop)
    {
        var problem = context.Layout.ObjectionToCreation(context.Configuration) ?? removal.PrepareForCreation("initdb");
        if (problem is not null)
        {
            return problem;
        }

        try
        {
            problem = await RunInitDbAsync(stop);
        }
        catch (OperationCanceledException)
        {
            removal.ClearUnfinished();
            throw;
        }

        if (problem is not null)
        {
            removal.ClearUnfinished();
            return problem;
        }

        context.Copies.RestoreMissing(context.Configuration);
        context.Files.AppendBootstrapHba(context.Configuration);

        // The creation marker stays until the roles exist, so that an incomplete cluster is recognized as such.
        return null;
    }

    private async Task<string?> CreateRolesAndRunScriptAsync(CancellationToken stop)
    {
        var options = context.Options;
        await InSessionAsync(
            session => EnsureRoleAsync(session, options.Superuser, "SUPERUSER LOGIN", passwordNeeded: true),
            stop
        );
        if (!options.PostBootstrap.IsEmpty && await RunScriptAsync(stop) is { } problem)
        {
            return problem;
        }

        await InSessionAsync(session => CreateReplicationAndRewindRolesAsync(session, options), stop);
        context.Marker.Remove();
        return null;
    }

    private static async Task CreateReplicationAndRewindRolesAsync(SqlSession session, PostgresOptions options)
    {
        await EnsureRoleAsync(session, options.Replication, "REPLICATION LOGIN", passwordNeeded: false);
        if (options.Rewind.Username is { } rewind && rewind != options.Superuser.Username)
        {
            await EnsureRoleAsync(session, options.Rewind, "LOGIN", passwordNeeded: false);
            foreach (var function in PostgresQueries.RewindGrants)
            {
                await session.ExecuteAsync(PostgresQueries.GrantExecute(function, rewind));
            }
        }
    }

    private async Task<string?> RunInitDbAsync(CancellationToken stop)
    {
        var options = context.Options;
        List<string> arguments = [.. options.InitDbArguments];
        if (options.Superuser.Username is { } user)
        {
            arguments.Add($"--username={user}");
        }

        if (await LacksScramAsync(stop))
        {
            arguments.Add("--auth-host=scram-sha-256"); // This option also sets password_encryption.
        }

        string? passwordFile = null;
        try
        {
            if (options.Superuser.Password is { } password)
            {
                // Pass the password in a private file, because all users can see a command line.
                passwordFile = Path.Combine(Path.GetTempPath(), $"haagent-pw-{Guid.NewGuid():N}");
                AtomicFile.Write(passwordFile, password + "\n");
                arguments.Add($"--pwfile={passwordFile}");
            }

            arguments.Add($"--pgdata={options.DataDirectory}");

            // initdb takes the cluster's default locale from the environment, so keep the agent's locale.
            var command = new Command(context.Configuration.Tool("initdb"), arguments) { PlainLocale = false };
            var result = await context.Runner.RunAsync(command, InitDbWithin, stop);
            return result.Succeeded ? null : $"initdb: {result.Complaint}";
        }
        finally
        {
            if (passwordFile is not null)
            {
                File.Delete(passwordFile);
            }
        }
    }

    /// <summary>
    /// Whether the <c>pg_hba.conf</c> rules require SCRAM while this version's initdb would store the superuser's
    /// password as an MD5 hash.
    /// </summary>
    private async Task<bool> LacksScramAsync(CancellationToken stop)
    {
        var options = context.Options;
        var rules = (context.Configuration.HbaLines(isPrimary: true) ?? []).Concat(options.BootstrapHba);
        var needsScram =
            options.Superuser.Password is not null
            && rules.Any(line => line.Contains("scram-sha-256", StringComparison.Ordinal));
        var hasAuthOption = options.InitDbArguments.Any(argument =>
            argument.StartsWith("--auth=", StringComparison.Ordinal)
            || argument.StartsWith("--auth-host", StringComparison.Ordinal)
        );
        if (!needsScram || hasAuthOption)
        {
            return false;
        }

        return await context.Binary.AskAsync(stop) is { } binary
            && !binary.Version.Has(PostgresCapability.ScramByDefault);
    }

    private async Task<string?> RunScriptAsync(CancellationToken stop)
    {
        var options = context.Options;
        var endpoint = context.Connections.LocalAddress(
            PostmasterPidFile.TryRead(context.DataDirectory),
            context.Configuration.UseUnixSocket
        );
        var address = new UpstreamAddress(endpoint.Host, endpoint.Port, context.Configuration.Database);
        PassFile.Write(options.PassFile, address, options.Superuser);
        var (connection, environment) = ConnInfo.ForTool(
            ConnInfo.To(address, options.Superuser, context.Configuration.Database, context.Binary.LastVersion),
            options.PassFile
        );
        environment["PGOPTIONS"] = "-c synchronous_commit=local -c statement_timeout=0";
        var command = new Command(options.PostBootstrap[0], [.. options.PostBootstrap.Skip(1), connection])
        {
            Environment = environment,
            PlainLocale = false,
        };
        var result = await context.Runner.RunAsync(command, ScriptWithin, stop);
        return result.Succeeded ? null : $"bootstrap.post_bootstrap ({options.PostBootstrap[0]}): {result.Complaint}";
    }

    private async Task InSessionAsync(Func<SqlSession, Task> work, CancellationToken stop)
    {
        await using var session = await context.ConnectAsync(UsersWithin, stop);
        foreach (var statement in PostgresQueries.Discreetly)
        {
            await session.ExecuteAsync(statement);
        }

        await work(session);
    }

    private static async Task EnsureRoleAsync(
        SqlSession session,
        UserCredentials user,
        string attributes,
        bool passwordNeeded
    )
    {
        if (user.Username is not { } name || (passwordNeeded && user.Password is null))
        {
            return;
        }

        var found = await session.QueryAsync(PostgresQueries.RoleExists, name);
        await session.ExecuteAsync(PostgresQueries.Role(found is [[true]], user, attributes));
    }
}
