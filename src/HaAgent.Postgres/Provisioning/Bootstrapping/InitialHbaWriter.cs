using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Text;
using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Postgres.Provisioning.Bootstrapping;

/// <summary>Replaces initdb's <c>pg_hba.conf</c>, so that only the operator's own rules can trust a client.</summary>
internal static class InitialHbaWriter
{
    /// <summary>Returns why the agent could not log in to a server with these rules; null if it could.</summary>
    public static string? FindLockout(PostgresEffectiveConfiguration configuration)
    {
        var options = configuration.Local;
        var parameters = configuration.GetParameters(isPrimary: true);
        var hasSocket =
            !parameters.TryGetValue(SocketDirectories.Parameter, out var directories)
            || SocketDirectories.FindFirstAbsolute(directories) is not null;
        var loopback = new HbaRules.Login(
            configuration.Database,
            options.Superuser.Username ?? Environment.UserName,
            "127.0.0.1",
            IsRemote: false
        );
        var hasOwnRules =
            InitialHba.IsMethodChosen(options, "host") || HbaRules.MayTrust(options.BootstrapHba, loopback);
        if (!configuration.LacksPasswordAndRules || hasSocket || hasOwnRules)
        {
            return null;
        }

        return "without a password, the agent can log in to a new cluster only through a Unix socket. Set "
            + "postgresql.authentication.superuser.password, or an absolute path in unix_socket_directories";
    }

    /// <summary>Writes the file in the data directory, which initdb has just created.</summary>
    public static void Write(PostgresEffectiveConfiguration configuration)
    {
        var options = configuration.Local;
        var path = Path.Combine(options.DataDirectory, "pg_hba.conf");
        var chosen = LosslessText
            .ReadFile(path)
            .Split('\n')
            .Where(line =>
                line.Split(' ')[0] is ("local" or "host") and var type && InitialHba.IsMethodChosen(options, type)
            );

        // The first matching rule applies, so the operator's rules must precede the general ones.
        string[] rules = [.. chosen, .. options.BootstrapHba];
        string[] lines =
        [
            InitialHba.Header,
            .. GetSuperuserRules(configuration, rules),
            .. rules,
            .. InitialHba.PasswordRules,
        ];
        AtomicFile.WriteConfiguration(path, string.Concat(lines.Select(line => line + "\n")), options.DataDirectory);
    }

    /// <summary>Adds the map that the rules need for a superuser with another name than the agent's user.</summary>
    public static void AddIdentLine(PostgresOptions options)
    {
        if (InitialHba.FindIdentLine(options) is { } line)
        {
            var path = Path.Combine(options.ConfigDirectory, "pg_ident.conf");
            AtomicFile.WriteConfiguration(path, $"{LosslessText.ReadFile(path)}\n{line}\n", options.DataDirectory);
        }
    }

    /// <summary>
    /// Returns the rules for the agent and its tools. A file that was written for initdb's rules need not have any.
    /// </summary>
    private static IEnumerable<string> GetSuperuserRules(PostgresEffectiveConfiguration configuration, string[] rules)
    {
        var options = configuration.Local;
        var hasPassword = options.Superuser.Password is not null;

        // The agent cannot add its map to an ident_file.
        var lacksMap =
            InitialHba.NeedsMap(options) && configuration.GetParameters(isPrimary: true).ContainsKey("ident_file");
        var prefersPassword = hasPassword && (lacksMap || InitialHba.IsMethodChosen(options, "local"));
        if (!prefersPassword && !IsTrusted("/"))
        {
            yield return InitialHba.GetPeerRule(options);
        }

        if (hasPassword && !configuration.UseUnixSocket && !InitialHba.IsMethodChosen(options, "host"))
        {
            foreach (var network in ((string[])["127.0.0.1/32", "::1/128"]).Where(n => !IsTrusted(n.Split('/')[0])))
            {
                yield return $"host all {InitialHba.QuoteSuperuser(options)} {network} md5";
            }
        }

        bool IsTrusted(string client) =>
            HbaRules.MayTrust(
                rules,
                new(configuration.Database, options.Superuser.Username ?? Environment.UserName, client, IsRemote: false)
            );
    }
}
