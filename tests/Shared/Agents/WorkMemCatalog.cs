using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Shared.Agents;

/// <summary>A parameter catalog that accepts everything except a <c>work_mem</c> that is not a size.</summary>
internal sealed class WorkMemCatalog : IParameterCatalog
{
    public bool Contains(string name) => true;

    public string? Check(string name, JsonNode value) =>
        name == "work_mem" && ValueParsers.ParseInteger(value, "kB") is null ? "must be a size" : null;
}
