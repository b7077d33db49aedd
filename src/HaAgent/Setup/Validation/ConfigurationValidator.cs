using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;
using HaAgent.Configuration.Yaml;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Setup.Validation;

/// <summary>
/// Implements <c>--validate-config</c>, which reports all problems in a configuration without changing anything.
/// </summary>
/// <remarks>
/// Each problem is one line. If Patroni has the same check, the line has Patroni's format, <c>PATH VALUE PROBLEM</c>.
/// </remarks>
internal static class ConfigurationValidator
{
    /// <summary>
    /// Validates the configuration. This resolves host names, probes the listen ports and connects to the DCS hosts.
    /// </summary>
    /// <param name="searchPath">The value of <c>$PATH</c>, used if <c>postgresql.bin_dir</c> is not set.</param>
    /// <param name="ignoreListenPort">
    /// Whether ports that are already in use are accepted (the <c>-i</c> option).
    /// </param>
    /// <returns>One line for each problem; empty if the configuration is valid.</returns>
    public static async Task<ImmutableArray<string>> ValidateAsync(
        LocalConfiguration configuration,
        string searchPath,
        bool ignoreListenPort,
        CancellationToken cancellationToken
    )
    {
        var validation = new ValidationContext(configuration.Root, ignoreListenPort, cancellationToken);
        var root = configuration.Root;
        var bootstrapDcs = SettingValues.At(root, BootstrapSchema.Dcs.Path);
        foreach (
            var entry in configuration
                .Schema.GetEntries(new(root))
                .Concat(ClusterSchema.Dynamic.GetEntries(bootstrapDcs))
        )
        {
            Lint(validation, entry);
            DirectoryValidator.Check(validation, entry);
            PostgresqlValidator.CheckScript(validation, entry, searchPath);
        }

        await CheckRestApiAsync(validation);
        await DcsValidator.ValidateAsync(validation);
        await PostgresqlValidator.ValidateAsync(validation, searchPath);
        CheckTags(validation);
        foreach (var error in Placeholder.GetErrors(root))
        {
            validation.Report(error.Message);
        }

        foreach (var error in configuration.FindErrors().Concat(BootstrapOptions.Read(root).Errors))
        {
            validation.ReportUnlessDuplicate(error);
        }

        CheckTlsFiles(validation);

        // A setting that still holds a placeholder already has an error that says so. Omit the other errors that the
        // placeholder causes for that setting.
        var placeholders = Placeholder.FindPaths(configuration.Root);
        return
        [
            .. validation.Lines.Where(line =>
                !placeholders.Any(path => line.StartsWith(path + " " + Placeholder.Text, StringComparison.Ordinal))
            ),
        ];
    }

    /// <summary>
    /// Returns whether one of the <paramref name="lines"/> already reports the setting that <paramref name="error"/> is
    /// about.
    /// </summary>
    public static bool IsReported(ImmutableArray<string> lines, ConfigurationException error) =>
        ValidationContext.IsReported(lines, error);

    /// <summary>Reads the certificates and keys as the agent does at startup.</summary>
    private static void CheckTlsFiles(ValidationContext validation)
    {
        try
        {
            TlsFilesCheck.Run(
                RestApiOptions.Read(validation.Root).Tls,
                CtlOptions.Read(validation.Root),
                ImmutableArray.CreateBuilder<string>()
            );
        }
        catch (ConfigurationException error)
        {
            validation.ReportUnlessDuplicate(error);
        }
    }

    /// <summary>
    /// Returns the merged files and environment variables as YAML, for the <c>-p</c> option. The Consul token and the
    /// ZooKeeper credentials are masked.
    /// </summary>
    public static string ToYaml(LocalConfiguration configuration)
    {
        var root = configuration.UnresolvedRoot.DeepClone().AsObject();
        foreach (var (name, key) in new[] { (DcsSections.Consul, "token"), (DcsSections.ZooKeeper, "auth_data") })
        {
            if (root[name] is JsonObject section && PythonTruth.IsTruthy(section[key]))
            {
                section[key] = SecretMask.Text;
            }
        }

        return Yaml11Writer.WriteBlock(root);
    }

    /// <summary>Reports what Patroni's validation would report about one setting.</summary>
    private static void Lint(ValidationContext validation, SettingEntry entry)
    {
        var isUnknownToPatroni = entry.Path.Split('.').Contains("haagent");
        if (isUnknownToPatroni || ValueParsers.GetText(entry.Value) == "")
        {
            return;
        }

        if (entry is { Value: null, Schema.IsRequired: true, Parent.Content: JsonObject })
        {
            validation.Report(entry.Path, value: null, "is not defined.");
        }
        else if (entry.Value is { } value && entry.Setting.Type.Lint?.Invoke(value) is { } problem)
        {
            var isHarmless = value is JsonValue && !entry.Schema.HasSecrets;
            validation.Report(
                entry.Path,
                isHarmless ? TextualForm.Format(value) : entry.Setting.Describe(value),
                problem
            );
        }
    }

    private static async Task CheckRestApiAsync(ValidationContext validation)
    {
        await validation.CheckListenAddressAsync(RestApiSchema.Listen.Path, defaultPort: null);
        await validation.CheckConnectAddressAsync(RestApiSchema.ConnectAddress.Path, defaultPort: null);

        // A name that cannot be resolved does not prevent a start, but is probably a typo.
        var allowlist = RestApiSchema.Allowlist;
        foreach (var name in (allowlist.ReadOrDefault(validation.Root) ?? []).Where(AllowlistEntry.IsHostName))
        {
            if (await NetworkProbes.IsUnknownAsync(name, validation.Cancellation))
            {
                validation.Report(allowlist.Path, name, "didn't pass validation: the name cannot be resolved.");
            }
        }
    }

    private static void CheckTags(ValidationContext validation)
    {
        var tags = TagSchema.Section.In(validation.Root).Keys.ToList();
        foreach (
            var (flag, priority) in TagSchema.Pairs.Where(pair =>
                tags.Contains(pair.Flag) && tags.Contains(pair.Priority)
            )
        )
        {
            validation.Report(TagSchema.Section.Path, value: null, $"Multiple of ('{flag}', '{priority}') provided");
        }
    }
}
