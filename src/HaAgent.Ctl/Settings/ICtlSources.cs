using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Interaction;
using HaAgent.Dcs.Contracts;
using HaAgent.Model.Settings;

namespace HaAgent.Ctl.Settings;

/// <summary>Provides the settings and the DCS connection. Tests use their own implementation.</summary>
internal interface ICtlSources
{
    /// <summary>Loads the configuration and logs its warnings.</summary>
    /// <exception cref="ConfigurationException">The configuration is invalid.</exception>
    CtlSettings LoadSettings(GlobalOptions options, CtlLog log);

    /// <summary>Creates a DCS client for the cluster named <paramref name="scope"/>.</summary>
    /// <exception cref="ConfigurationException">No supported DCS is configured.</exception>
    ClusterDcs OpenDcs(CtlSettings settings, string scope, CancellationToken cancellationToken);

    /// <inheritdoc cref="IOperatorDcs.ListClustersAsync"/>
    Task<NamespaceListing> ListClustersAsync(CtlSettings settings, CancellationToken cancellationToken);
}
