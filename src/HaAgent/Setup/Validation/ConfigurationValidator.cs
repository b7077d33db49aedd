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
/// The first stage of <c>--validate-config</c>, which checks each value without changing anything.
/// </summary>
/// <remarks>
/// Each problem is one line. If Patroni has the same check, the line has Patroni's format, <c>PATH VALUE PROBLEM</c>.
/// </remarks>
internal static class ConfigurationValidator
{
    /// <summary>Parts of the paths that Patroni's validation ignores. Only the checks of a start apply there.</summary>
    private static readonly string[] UncheckedByPatroni =
    [
        "haagent",
        "bootstrap.pg_hba",
        "ctl.authentication",
        ".pg_hba_",
        ".pg_ident_",
        ".pg_hosts",
    ];

    /// <summary>
    /// Checks each setting. This resolves host names, probes the listen ports and connects to the DCS hosts.
    /// </summary>
    /// <param name="searchPath">The value of <c>$PATH</c>, used if <c>postgresql.bin_dir</c> is not set.</param>
    public static async Task ValidateAsync(ValidationContext validation, string searchPath)
    {
        var root = validation.Root;
        validation.Problems.AddRange(validation.Local.Mistakes);
        var localEntries = validation.Local.Schema.GetEntries(new(root));
        var dynamicEntries = ClusterSchema.Dynamic.GetEntries(SettingValues.At(root, BootstrapSchema.Dcs.Path));
        foreach (var entry in localEntries.Concat(dynamicEntries))
        {
            Lint(validation, entry);
            DirectoryValidator.Check(validation, entry);
            PostgresqlValidator.CheckScript(validation, entry, searchPath);
        }

        await CheckRestApiAsync(validation);
        await DcsValidator.ValidateAsync(validation);
        await PostgresqlValidator.ValidateAsync(validation, searchPath);
        CheckTags(validation);
        validation.Problems.AddRange(Placeholder.GetErrors(root).Select(error => error.Message));
        foreach (var error in validation.Local.FindErrors().Concat(BootstrapOptions.Read(root).Errors))
        {
            validation.Report(error);
        }

        CheckTlsFiles(validation);
    }

    /// <summary>Reads the certificates and keys as the agent does at startup.</summary>
    private static void CheckTlsFiles(ValidationContext validation)
    {
        try
        {
            TlsFilesCheck.Run(RestApiOptions.Read(validation.Root).Tls, CtlOptions.Read(validation.Root), notices: []);
        }
        catch (ConfigurationException error)
        {
            validation.Report(error);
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
        var isUnknownToPatroni = UncheckedByPatroni.Any(part => entry.Path.Contains(part, StringComparison.Ordinal));
        if (isUnknownToPatroni || ValueParsers.GetText(entry.Value) == "")
        {
            return;
        }

        var hasSection = entry.Parent.Content is JsonObject;
        if (entry.Value is null && entry.Schema.IsRequired && hasSection)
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
        await AddressValidator.CheckListenAddressAsync(validation, RestApiSchema.Listen.Path, defaultPort: null);
        await AddressValidator.CheckConnectAddressAsync(
            validation,
            RestApiSchema.ConnectAddress.Path,
            defaultPort: null
        );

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
        var conflicts = TagSchema.Pairs.Where(pair => tags.Contains(pair.Flag) && tags.Contains(pair.Priority));
        foreach (var (flag, priority) in conflicts)
        {
            validation.Report(TagSchema.Section.Path, value: null, $"Multiple of ('{flag}', '{priority}') provided");
        }
    }
}
