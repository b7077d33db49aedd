using System.Text.Json.Nodes;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Postgres.Configuration.Preflight;

/// <summary>Judges a proposed dynamic configuration by what the local server accepts.</summary>
public interface IConfigValidator
{
    /// <summary>The parameters that the server accepts; null if they are not known yet.</summary>
    IParameterCatalog? Catalog { get; }

    /// <summary>Describes the logins that the proposed <c>pg_hba</c> would lock out.</summary>
    IEnumerable<string> FindNewLockouts(JsonObject proposed);

    /// <summary>Describes the changes of the <c>postgresql</c> section that would have no effect here.</summary>
    IEnumerable<string> FindHiddenChanges(JsonObject changes);
}
