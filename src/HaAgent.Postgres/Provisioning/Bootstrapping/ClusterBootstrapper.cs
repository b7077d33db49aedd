using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Logins;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Configuration.Versions;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Provisioning.Directories;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Postgres.Provisioning.Bootstrapping;

/// <summary>
/// Bootstraps a new cluster in two steps. The first step creates the data directory with initdb or a custom method. The
/// second step needs a running server; it creates the roles and runs <c>post_bootstrap</c>.
/// </summary>
internal sealed class ClusterBootstrapper(
    ServerContext context,
    DataDirectoryManager directoryManager,
    CustomBootstrap customBootstrap,
    Action onCompleting
)
{
    private static readonly TimeSpan InitDbTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan RoleCreationTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ScriptTimeout = TimeSpan.FromHours(1);

    public Task<StepResult> InitializeAsync(CancellationToken cancellationToken)
    {
        var lockout = context.Options.BootstrapMethod is null
            ? InitialHbaWriter.FindLockout(context.Configuration)
            : null;
        if ((context.Options.PasswordObstacle ?? lockout) is { } obstacle)
        {
            return StepRunner.RunAsync(context, "bootstrap", () => Task.FromResult<ErrorMessage?>(obstacle));
        }

        return context.Options.BootstrapMethod is { } method
            ? customBootstrap.InitializeAsync(method, cancellationToken)
            : StepRunner.RunAsync(context, "initdb", () => InitDbAsync(cancellationToken));
    }

    public Task<StepResult> CompleteBootstrapAsync(CancellationToken cancellationToken) =>
        StepRunner.RunAsync(context, "creating users", () => CreateRolesAndRunScriptAsync(cancellationToken));

    private async Task<ErrorMessage?> InitDbAsync(CancellationToken cancellationToken)
    {
        var problem = context.Layout.ValidateForCreation(context.Configuration)?.Text
            ?? directoryManager.PrepareForCreation("initdb");
        if (problem is not null)
        {
            return problem;
        }

        try
        {
            problem = await RunInitDbAsync(cancellationToken);
        }
        catch (OperationCanceledException)
        {
            directoryManager.CleanUpFailedCreation();
            throw;
        }

        if (problem is not null)
        {
            directoryManager.CleanUpFailedCreation();
            return problem;
        }

        WriteAuthenticationFiles();

        // Keep the creation marker, the file that flags the data directory as incomplete. CompleteBootstrapAsync
        // removes the marker after it has created the roles.
        return null;
    }

    private void WriteAuthenticationFiles()
    {
        var options = context.Options;
        InitialHbaWriter.Write(context.Configuration);
        var created = context.Backups.RestoreMissing(context.Configuration);
        var path = Path.Combine(options.ConfigDirectory, "pg_hba.conf");
        if (options.ConfigDirectory == options.DataDirectory || created.Contains(path))
        {
            InitialHbaWriter.AddIdentLine(options);
        }
        else
        {
            context.Files.AppendBootstrapHba(context.Configuration);
        }
    }

    private async Task<ErrorMessage?> CreateRolesAndRunScriptAsync(CancellationToken cancellationToken)
    {
        var options = context.Options;
        await RunWithoutStatementLoggingAsync(
            session => EnsureRoleAsync(session, options.Superuser, "SUPERUSER LOGIN", skipIfNoPassword: true),
            cancellationToken
        );
        if (!options.PostBootstrap.IsEmpty && await RunPostBootstrapAsync(cancellationToken) is { } problem)
        {
            return problem;
        }

        await RunWithoutStatementLoggingAsync(
            session => CreateReplicationAndRewindRolesAsync(session, options),
            cancellationToken
        );
        onCompleting();
        context.CreationMarker.Remove();
        return null;
    }

    /// <summary>Gives the agent's roles in restored data the passwords that are configured now.</summary>
    public static async Task UpdateRolesAsync(SqlSession session, PostgresOptions options)
    {
        await DisableStatementLoggingAsync(session);
        await EnsureRoleAsync(session, options.Superuser, "SUPERUSER LOGIN", skipIfNoPassword: true);
        await CreateReplicationAndRewindRolesAsync(session, options);
    }

    private static async Task DisableStatementLoggingAsync(SqlSession session)
    {
        foreach (var setting in PostgresQueries.PasswordSessionSettings)
        {
            await session.ExecuteAsync(setting);
        }
    }

    private static async Task CreateReplicationAndRewindRolesAsync(SqlSession session, PostgresOptions options)
    {
        await EnsureRoleAsync(session, options.Replication, "REPLICATION LOGIN", skipIfNoPassword: false);
        if (options.Rewind.Username is { } rewindUser && rewindUser != options.Superuser.Username)
        {
            await EnsureRoleAsync(session, options.Rewind, "LOGIN", skipIfNoPassword: false);
            foreach (var function in PostgresQueries.FunctionsUsedByRewind)
            {
                await session.ExecuteAsync(PostgresQueries.GrantExecute(function, rewindUser));
            }
        }
    }

    private async Task<ErrorMessage?> RunInitDbAsync(CancellationToken cancellationToken)
    {
        var options = context.Options;
        var binary = await context.Binary.GetInfoAsync(cancellationToken);
        var arguments = ChecksumOption.ApplyTo(options.InitDbArguments, binary?.Version ?? context.Binary.LastVersion);
        if (options.Superuser.Username is { } user)
        {
            arguments.Add($"--username={user}");
        }

        if (await NeedsScramOptionAsync(cancellationToken))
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
            var command = new Command(context.Configuration.GetToolPath("initdb"), arguments) { UseCLocale = false };
            var result = await context.Runner.RunAsync(command, InitDbTimeout, cancellationToken);
            return result.Succeeded ? null : $"initdb: {result.ErrorSummary}";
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
    /// Returns whether initdb needs an explicit SCRAM option. That is the case if the <c>pg_hba.conf</c> rules require
    /// SCRAM, but this version's initdb would store the superuser's password as an MD5 hash. Returns false if the
    /// operator has configured an authentication option for initdb.
    /// </summary>
    private async Task<bool> NeedsScramOptionAsync(CancellationToken cancellationToken)
    {
        var options = context.Options;
        var rules = (context.Configuration.GetHbaLines(isPrimary: true) ?? []).Concat(options.BootstrapHba);
        var needsScramPassword =
            options.Superuser.Password is not null
            && rules.Any(line => line.Contains("scram-sha-256", StringComparison.Ordinal));
        if (!needsScramPassword || InitialHba.IsMethodChosen(options, "host"))
        {
            return false;
        }

        return await context.Binary.GetInfoAsync(cancellationToken) is { } binary
            && !binary.Version.Has(PostgresCapability.ScramByDefault);
    }

    private async Task<ErrorMessage?> RunPostBootstrapAsync(CancellationToken cancellationToken)
    {
        var options = context.Options;
        var endpoint = context.Connections.GetLocalEndpoint(
            PostmasterPidFile.TryRead(context.DataDirectory),
            context.Configuration.UseUnixSocket
        );
        var address = new UpstreamAddress(endpoint.Host, endpoint.Port, context.Configuration.Database);
        var (connectionString, environment) = context.PrepareToolLogin(address, context.Configuration.Superuser);
        environment["PGOPTIONS"] = SessionSettings.ForScript(context.Binary.LastVersion).ToStartupOptions();
        var result = await new CustomCommandRunner(context).RunAsync(
            [.. options.PostBootstrap, connectionString],
            environment,
            ScriptTimeout,
            cancellationToken
        );
        return result.Succeeded
            ? null
            : $"bootstrap.post_bootstrap ({options.PostBootstrap[0]}): {result.ErrorSummary}";
    }

    private async Task RunWithoutStatementLoggingAsync(Func<SqlSession, Task> work, CancellationToken cancellationToken)
    {
        await using var session = await context.ConnectAsync(RoleCreationTimeout, cancellationToken);
        await DisableStatementLoggingAsync(session);
        await work(session);
    }

    private static async Task EnsureRoleAsync(
        SqlSession session,
        UserCredentials user,
        string attributes,
        bool skipIfNoPassword
    )
    {
        if (user.Username is not { } name || (skipIfNoPassword && user.Password is null))
        {
            return;
        }

        // A password policy, such as passwordcheck, may refuse to set the present password again.
        var rows = await session.QueryAsync(PostgresQueries.RolePassword, name);
        var stored = rows.Count == 1 ? rows[0][0] as string : null;
        var isUnchanged = stored is not null && StoredPassword.Matches(stored, user.Password ?? "");
        await session.ExecuteAsync(
            isUnchanged
                ? $"ALTER ROLE {PostgresQueries.QuoteIdentifier(name)} WITH {attributes}"
                : PostgresQueries.CreateOrAlterRole(exists: rows.Count > 0, user, attributes)
        );
    }
}
