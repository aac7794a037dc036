"""The tools of the Model Context Protocol, which `memql mcp` and the route `/mcp` offer."""
