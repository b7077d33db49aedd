using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Kubernetes.Options;

/// <summary>The validated settings with which a process accesses the objects of one cluster.</summary>
internal sealed class KubernetesOptions
{
    public const string SectionName = DcsSections.Kubernetes;
    public const string ProductName = "Kubernetes";

    /// <param name="memberName">The name of this member's Pod; empty for <c>haagentctl</c>.</param>
    /// <param name="access">Null selects the Pod's service account, or else the kubeconfig file.</param>
    /// <exception cref="ConfigurationException">A setting is malformed, or there are no usable credentials.</exception>
    public KubernetesOptions(JsonObject section, string scope, string memberName, ApiAccess? access = null)
    {
        if (!KubernetesSchema.IsObjectName(scope))
        {
            throw new ConfigurationException(
                "scope",
                scope,
                "cannot name an object in Kubernetes. Use at most 63 lower-case letters, digits and hyphens."
            );
        }

        var values = new SettingValues(section, SectionName);
        Scope = scope;
        Self = new(memberName);
        Namespace = KubernetesSchema.Namespace.Read(values);
        ScopeLabel = KubernetesSchema.ScopeLabel.Read(values);
        Labels = (KubernetesSchema.Labels.Read(values) ?? [])
            .ToImmutableSortedDictionary(StringComparer.Ordinal)
            .SetItem(ScopeLabel, scope);
        RoleLabels = new(values);
        UsesEndpoints = KubernetesSchema.UseEndpoints.Read(values);
        PodIp = KubernetesSchema.PodIp.Read(values);
        Ports = KubernetesSchema.Ports.Read(values) is [_, ..] ports ? ports : [KubernetesSchema.ReadPort([])!];
        BypassesService = KubernetesSchema.BypassService.Read(values) && !Self.IsNone;
        RetriableCodes = KubernetesSchema.RetriableCodes.Read(values) ?? [];
        if (RoleLabels.Names.FirstOrDefault(Labels.ContainsKey) is { } changing)
        {
            throw KubernetesSchema.Labels.CreateError(
                values,
                $"must not contain {changing}, because the agent changes that label."
            );
        }

        Access = access ?? ApiAccess.FindServiceAccount(values) ?? KubeConfig.Load(values);
    }

    public string Scope { get; }

    public NodeName Self { get; }

    public string Namespace { get; }

    public string ScopeLabel { get; }

    /// <summary>The labels that select the cluster's Pods and objects, including <see cref="ScopeLabel"/>.</summary>
    public ImmutableSortedDictionary<string, string> Labels { get; }

    public RoleLabels RoleLabels { get; }

    public bool UsesEndpoints { get; }

    public string? PodIp { get; }

    public IReadOnlyList<JsonObject> Ports { get; }

    public bool BypassesService { get; }

    public IReadOnlyList<int> RetriableCodes { get; }

    public ApiAccess Access { get; }

    /// <summary>The API resource that holds the cluster's state.</summary>
    public string Resource => UsesEndpoints ? "endpoints" : "configmaps";

    public string Selector => FormatSelector(Labels);

    public static string FormatSelector(IEnumerable<KeyValuePair<string, string>> labels) =>
        string.Join(',', labels.Select(label => $"{label.Key}={label.Value}"));
}
