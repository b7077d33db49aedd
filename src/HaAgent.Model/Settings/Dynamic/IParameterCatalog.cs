using System.Text.Json.Nodes;

namespace HaAgent.Model.Settings.Dynamic;

/// <summary>The types, units, ranges and enum values of a server's parameters, from <c>pg_settings</c>.</summary>
public interface IParameterCatalog
{
    /// <summary>Whether the server has a parameter of this name, ignoring case.</summary>
    bool Contains(string name);

    /// <summary>Validates the value of one parameter. Does no I/O.</summary>
    /// <param name="value">A scalar or a list of scalars.</param>
    /// <returns>
    /// The requirement that the value violates, such as <c>must be one of: on, off</c>; null if the value is valid.
    /// </returns>
    string? Check(string name, JsonNode value);
}
