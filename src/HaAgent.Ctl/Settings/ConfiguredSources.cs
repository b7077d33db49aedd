using HaAgent.Configuration.Ctl;
using HaAgent.Configuration.Rules;
using HaAgent.Core.Settings;
using HaAgent.Ctl.Store;
using HaAgent.Dcs.Etcd;

namespace HaAgent.Ctl.Settings;

/// <summary>Loads the settings from files and environment variables, and connects to the DCS that they name.</summary>
internal sealed class ConfiguredSources(IReadOnlyDictionary<string, string> environment, TimeProvider clock)
    : ICtlSources
{
    public CtlSettings LoadSettings(GlobalOptions options, CtlLog log)
    {
        var configuration = CtlConfiguration.Load(options.ConfigFile, environment, options.DcsUrl);
        foreach (var warning in configuration.Warnings)
        {
            log.Warning(warning);
        }

        return CtlSettings.From(configuration.Root, options.Insecure) with
        {
            Environment = environment,
        };
    }

    public IClusterStore Open(CtlSettings settings, string scope)
    {
        var (name, _) = DcsSections.Choose(settings.Configuration);
        var section = settings.WithSecret($"{name}.password")[name]!.AsObject();
        var options = EtcdOptions.Read(
            section,
            scope,
            ValueParsers.Text(settings.Configuration["namespace"]),
            memberName: "",
            sectionName: name
        );
        return new EtcdClusterStore(options, clock);
    }
}
